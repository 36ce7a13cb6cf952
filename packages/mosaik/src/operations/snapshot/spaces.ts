import { dataNodeOffer, defaultSpace, offeredSpaces, spaceOfferKind } from "@mosaik/store/internal";
import { dataNodesOf } from "./data-nodes.ts";
import type { ObservedNode } from "./observed-node.ts";

/** A key space, as its data nodes report it. */
export interface ObservedSpace {
  readonly name: string;
  /** The reports of its data nodes, starting with the report to rely on. It is empty if none can be inspected. */
  readonly dataNodes: ReturnType<typeof dataNodesOf<string>>;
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
