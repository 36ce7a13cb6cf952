export type { StoreNode } from "../stores/open.ts";
export { KeyvStore, type KeyvStoreOptions } from "./keyv-store.ts";
