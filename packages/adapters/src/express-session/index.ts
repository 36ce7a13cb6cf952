export type { StoreNode } from "../stores/open.ts";
export { SessionStore, type SessionStoreOptions, type StorableSession } from "./session-store.ts";
