/**
 * Locked directories on a real disk, for storage adapters in Node.js. {@link openDirectory} gives
 * one process at a time access to a directory, and {@link openIdentity} keeps a node's secret key
 * in it.
 *
 * @module
 */

export {
  archiveDirectory,
  deleteDirectory,
  type OpenDirectoryOptions,
  openDirectory,
} from "./directories.ts";
export { openIdentity } from "./identity.ts";
