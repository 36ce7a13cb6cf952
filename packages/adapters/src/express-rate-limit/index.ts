/**
 * {@link RateLimitStore} lets express-rate-limit count the requests of all your processes together.
 * It replaces rate-limit-redis.
 *
 * @module
 */
export type { StoreNode } from "../stores/open.ts";
export { RateLimitStore, type RateLimitStoreOptions } from "./rate-limit-store.ts";
