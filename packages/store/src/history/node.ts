/**
 * File storage for histories and views in Node.js: {@link blockFiles} and {@link checkpointFiles}.
 * A node that was created with a `dir` already uses both. Import them to store data elsewhere.
 *
 * @module
 */

export { checkpointFiles } from "../view/checkpoint-files.ts";
export { blockFiles } from "./retention/block-files.ts";
