export type { StoreNode } from "../stores/open.ts";
export { RateLimitStore, type RateLimitStoreOptions } from "./rate-limit-store.ts";
