import type { Discovery } from "@mosaik/discovery";

/** The data node in a client's own process. */
export interface LocalReader {
  /**
   * Returns the outcome of an encoded read, with the same checks as over a link. It returns
   * `undefined` if the read has to wait for anything, or if the key space has another epoch.
   */
  readNow(request: Uint8Array, epoch: number): Uint8Array | undefined;
}

/**
 * The data nodes that are serving in this process, by space. A node may have a client without a data node and
 * the other way round, so neither depends on the other, and they meet by the discovery that they share.
 */
export const localReaders: WeakMap<Discovery, Map<string, LocalReader>> = new WeakMap();
