/**
 * IndexedDB storage for histories and views in browsers: {@link indexedDbBlocks} and
 * {@link indexedDbCheckpoints}. Pass them as the `storage` option of `history.retain()` and
 * `views.fold()`.
 *
 * @module
 */
export { type IndexedDbBlocksOptions, indexedDbBlocks } from "./history/indexed-db-blocks.ts";
export {
  type IndexedDbCheckpointsOptions,
  indexedDbCheckpoints,
} from "./views/indexed-db-checkpoints.ts";
