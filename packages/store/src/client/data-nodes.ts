import type { Discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { keepData } from "../engine/rights.ts";
import { defaultSpace } from "../engine/spaces/names.ts";
import {
  dataNodeOffer,
  nodesOffering,
  type Offer,
  offeredSpaces,
  spaceOfferKind,
} from "./offers.ts";

/** The nodes that make an offer and may keep data. Any other node could make up its answers. */
export function dataNodesOffering(
  { gate }: ServiceContext,
  { catalog }: Pick<Discovery, "catalog">,
  offer: Offer,
): PeerId[] {
  return nodesOffering(catalog.value, offer)
    .filter((entry) => gate.allows(entry, keepData))
    .map(({ peer }) => peer);
}

/** The spaces that those nodes serve: the default space first, and the others by name. */
export function servedSpaces(
  { gate }: ServiceContext,
  { catalog }: Pick<Discovery, "catalog">,
): string[] {
  const spaces = nodesOffering(catalog.value, dataNodeOffer)
    .filter((entry) => gate.allows(entry, keepData))
    .flatMap(({ offers }) => offeredSpaces(offers.get(spaceOfferKind)));
  const rank = (space: string): number => Number(space !== defaultSpace);
  return [...new Set(spaces)].sort().sort((a, b) => rank(a) - rank(b));
}
