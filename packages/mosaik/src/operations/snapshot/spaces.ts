import {
  dataNodeOffer,
  defaultSpace,
  offeredSpaces,
  placementOffer,
  spaceOfferKind,
} from "@mosaik/store/internal";
import { dataNodesOf } from "./data-nodes.ts";
import type { ObservedNode } from "./observed-node.ts";
import type { ObservedPlacement } from "./placement.ts";

/** A key space, as its data nodes report it. */
export interface ObservedSpace {
  readonly name: string;
  /** The reports of its data nodes, starting with the report to rely on. It is empty if none can be inspected. */
  readonly dataNodes: ReturnType<typeof dataNodesOf<string>>;
}

/** True for a data node according to its offers, even if it holds nothing. */
export function isDataNode({ offers }: Pick<ObservedNode, "offers">): boolean {
  return offers[placementOffer.kind]?.includes(placementOffer.id) === true;
}

/** The spaces that were founded on disk, and of which no running data node has data. */
export function missingSpacesOf(
  nodes: readonly ObservedNode[],
  { machines, records }: ObservedPlacement,
): string[] {
  const held = machines.flatMap(({ holds }) => holds).filter(({ isBlank }) => !isBlank);
  // A data node that cannot be inspected is taken at its word.
  const offered = nodes.filter(({ placement }) => placement === undefined).flatMap(spacesOffered);
  const present = new Set([...held.map(({ space }) => space), ...offered]);
  return records
    .filter(({ name, state }) => state === "founded" && !present.has(name))
    .map(({ name }) => name);
}

/** The spaces that a node serves according to its offers. */
export function spacesOffered({ offers }: Pick<ObservedNode, "offers">): string[] {
  if (offers[dataNodeOffer.kind] === undefined) return [];
  return offeredSpaces(offers[spaceOfferKind]);
}

/** The spaces that some of the nodes serve, sorted by name with the default space first. */
export function spacesOf(nodes: readonly ObservedNode[]): ObservedSpace[] {
  const reports = dataNodesOf(nodes);
  const names = new Set([...reports.map(({ space }) => space), ...nodes.flatMap(spacesOffered)]);
  return [...names]
    .sort()
    .sort((a, b) => Number(b === defaultSpace) - Number(a === defaultSpace))
    .map((name) => ({ name, dataNodes: reports.filter(({ space }) => space === name) }));
}
