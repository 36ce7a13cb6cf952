/**
 * {@link KeyvStore} gives Keyv, cache-manager and NestJS a cache that all your processes share. It
 * replaces `@keyv/redis`.
 *
 * @module
 */
export type { StoreNode } from "../stores/open.ts";
export { KeyvStore, type KeyvStoreOptions } from "./keyv-store.ts";
