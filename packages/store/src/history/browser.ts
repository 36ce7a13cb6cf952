/**
 * IndexedDB storage for histories and views in browsers: {@link indexedDbBlocks} and
 * {@link indexedDbCheckpoints}. Pass them as the `storage` option of `history.retain()` and
 * `views.fold()`.
 *
 * @module
 */

export {
  type IndexedDbCheckpointsOptions,
  indexedDbCheckpoints,
} from "../view/indexed-db-checkpoints.ts";
export { type IndexedDbBlocksOptions, indexedDbBlocks } from "./retention/indexed-db-blocks.ts";
