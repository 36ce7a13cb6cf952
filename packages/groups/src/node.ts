/**
 * Durable storage for the logs of groups in Node.js. `createNode({ dir })` sets up
 * {@link fileStorage} for you, so you need this module only to assemble a node yourself, or to
 * store one group in another place.
 *
 * @module
 */
export { snapshotFromFiles } from "./backup/node/snapshot-from-files.ts";
export { type FileStorageOptions, fileStorage } from "./storage/node/file-storage.ts";
