/**
 * The state machine of the key space, for tools that read a backup. It has an entry point of its
 * own, so that clients do not load it.
 *
 * @module
 */
export { keyspaceMachine } from "./server/data-node/data-node.ts";
export { readBackedUpSpace } from "./server/tools/backup.ts";
