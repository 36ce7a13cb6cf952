/**
 * Jobs and events that are checked and encoded in one process, kept in another database, and added by a process that
 * does not know their definitions. `@mosaik/adapters/postgres` is built on this module, which can change in any release.
 *
 * @module
 */
export {
  callsOfEntries,
  decodeOutboxEntry,
  type OutboxEntry,
  type PreparedEntry,
  prepareEvent,
  prepareJob,
} from "./entries.ts";
