/**
 * {@link SessionStore} keeps the sessions of express-session and `@fastify/session` on the data
 * nodes. It replaces connect-redis.
 *
 * @module
 */
export type { StoreNode } from "../stores/open.ts";
export { SessionStore, type SessionStoreOptions, type StorableSession } from "./session-store.ts";
