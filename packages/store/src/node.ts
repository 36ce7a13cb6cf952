/**
 * File storage for histories and views in Node.js: {@link blockFiles} and {@link checkpointFiles}.
 * A node that was created with a `dir` already uses both. Import them to store data elsewhere.
 *
 * @module
 */
export { blockFiles } from "./history/block-files.ts";
export { checkpointFiles } from "./views/checkpoint-files.ts";
