/**
 * The interfaces through which mosaik's storage adapters use files. A {@link Directory} holds
 * {@link OpenFile}s. `@mosaik/primitives/storage/node` implements both on a real disk, and
 * `@mosaik/primitives/storage/memory` on a simulated disk.
 *
 * @module
 */
export type { Directory, OpenFile } from "./directory.ts";
