/**
 * How data nodes are found. Each makes one offer that all data nodes share, and one for each space that it serves. The
 * id of the latter is the name of the space itself, so the catalog also tells which spaces exist.
 *
 * @module
 */

import type { Catalog, PeerEntry } from "@mosaik/discovery";
import { type Digest, digest } from "@mosaik/primitives";
import { decodeHex, encodeHex, encodeUtf8 } from "@mosaik/primitives/internal";
import { isSpaceName } from "../engine/spaces/names.ts";

/** Something that a node announces in the catalog. */
export interface Offer {
  readonly kind: string;
  readonly id: Digest;
}

/** The offer of every data node, whether it holds anything or not. */
export const placementOffer: Offer = { kind: "keyspace", id: digest("mosaik/placement") };

/** The offer of every data node that holds a space. */
export const dataNodeOffer: Offer = { kind: "keyspace", id: digest("mosaik/keyspace") };

/** The offer of a data node whose default space stands in for every other, as on a laptop. */
export const everySpaceOffer: Offer = { kind: "keyspace", id: digest("mosaik/keyspace/every") };

/** The kind of every {@link spaceOffer}. `mosaik peers show` prints it, also to those who have one space. */
export const spaceOfferKind = "keyspace.name";

/** The offer of the data nodes of one space. */
export function spaceOffer(space: string): Offer {
  return { kind: spaceOfferKind, id: encodeHex(encodeUtf8(space)).padEnd(64, "0") as Digest }; // 32 bytes
}

/** The spaces that the ids of a node's offers of the kind {@link spaceOfferKind} name. */
export function offeredSpaces(ids: Iterable<string> = []): string[] {
  return [...ids]
    .filter((id) => /^[0-9a-f]{64}$/.test(id)) // diagnostics pass on any text
    .map((id) => String.fromCharCode(...decodeHex(id)).replace(/\0+$/, ""))
    .filter(isSpaceName);
}

/** The nodes that make an offer, including this node. Nothing says yet that they may keep data. */
export function nodesOffering(catalog: Catalog, { kind, id }: Offer): readonly PeerEntry[] {
  const others = catalog.offering(kind, id);
  return catalog.me.offers.get(kind)?.has(id) ? [catalog.me, ...others] : others;
}
