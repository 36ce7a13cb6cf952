/**
 * Durable storage for the logs of groups in a browser. Pass {@link indexedDbStorage} as the
 * `storage` of a group.
 *
 * @module
 */
export {
  type IndexedDbStorage,
  type IndexedDbStorageOptions,
  indexedDbStorage,
} from "./indexed-db-storage.ts";
