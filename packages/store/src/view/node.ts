/**
 * File storage for the checkpoints of views in Node.js: {@link checkpointFiles}. A node that was
 * created with a `dir` already uses it. Import it to store checkpoints elsewhere.
 *
 * @module
 */

export { checkpointFiles } from "./checkpoint-files.ts";
