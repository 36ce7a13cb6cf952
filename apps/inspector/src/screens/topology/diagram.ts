import { flowRatesOf } from "./flow-rates.ts";
import type { Channel, End, Flow, NodeEnd } from "./flows.ts";
import { foldsOf } from "./folds.ts";

/** A channel, several channels that are folded into one, or the nodes that are drawn as one because they are instances of one program. */
export type Box =
  | { readonly key: string; readonly channel: Channel }
  | { readonly key: string; readonly folded: readonly [Channel, ...Channel[]] }
  | { readonly key: string; readonly nodes: readonly [NodeEnd, ...NodeEnd[]] };

/** All flows from one box to another. */
export interface Arrow {
  readonly key: string;
  readonly from: string;
  readonly to: string;
  readonly verb: string;
  /** The rate of its flows together, if it is known. */
  readonly perSecond: number | undefined;
  readonly isUncertain: boolean;
  /** True if all its flows are broken. */
  readonly isBroken: boolean;
}

/** Boxes and arrows in a fixed order, so that the same network is always drawn in the same way. */
export interface Diagram {
  readonly boxes: readonly Box[];
  readonly arrows: readonly Arrow[];
}

/** The nodes or channels in a box. */
export function endsIn(box: Box): readonly End[] {
  if ("folded" in box) return box.folded;
  return "channel" in box ? [box.channel] : box.nodes;
}

/** The key of the box in which an end is drawn, unless it is folded. */
function ownKeyOf(end: End): string {
  return end.kind === "node" ? `node ${end.box}` : end.id;
}

const order = new Intl.Collator("en", { numeric: true }).compare;

/**
 * Merges the nodes of each box, and their flows. Its size depends on the number of programs, not of nodes.
 *
 * @param loose - Nodes that are drawn although none of their flows is known.
 * @param unfolded - The keys of the folded boxes whose channels are drawn one by one.
 */
export function diagramOf(
  flows: readonly Flow[],
  loose: readonly NodeEnd[] = [],
  unfolded: readonly string[] = [],
): Diagram {
  const folds = foldsOf(flows, ownKeyOf);
  const boxKeyOf = (end: End): string => {
    const fold = folds.get(end.id);
    return fold === undefined || unfolded.includes(fold) ? ownKeyOf(end) : fold;
  };
  const ends = Map.groupBy([...loose, ...flows.flatMap(({ from, to }) => [from, to])], boxKeyOf);
  const boxes = [...ends].flatMap(([key, all]): Box[] => {
    const distinct = [...new Map(all.map((end) => [end.id, end])).values()];
    const [first, ...others] = distinct.sort((a, b) => order(a.name, b.name));
    if (first === undefined) return [];
    if (first.kind !== "node") {
      if (others.length === 0) return [{ key, channel: first }];
      return [{ key, folded: [first, ...others.filter((end) => end.kind !== "node")] }];
    }
    return [{ key, nodes: [first, ...others.filter((end) => end.kind === "node")] }];
  });
  const parallel = Map.groupBy(flows, ({ from, to }) =>
    JSON.stringify([boxKeyOf(from), boxKeyOf(to)]),
  );
  const rateOf = flowRatesOf(flows, boxKeyOf);
  const arrows = [...parallel].flatMap(([key, all]): Arrow[] => {
    const [first] = all;
    if (first === undefined) return [];
    return [
      {
        key,
        from: boxKeyOf(first.from),
        to: boxKeyOf(first.to),
        verb: first.verb,
        perSecond: rateOf(all),
        isUncertain: all.every(({ isUncertain }) => isUncertain === true),
        isBroken: all.every(({ isBroken }) => isBroken === true),
      },
    ];
  });
  // The id of a channel is a hash, so its name comes first. The names of nodes would change with every deploy.
  const names = new Map(boxes.map((box) => [box.key, "channel" in box ? box.channel.name : ""]));
  const byName = (a: string, b: string): number =>
    order(names.get(a) ?? "", names.get(b) ?? "") || order(a, b);
  // Work begins at the programs that take none, so they come first. A topic mostly carries news back to them.
  const taking = new Set(
    flows.flatMap(({ from, to }) => (from.kind === "topic" ? [] : [boxKeyOf(to)])),
  );
  const rank = (box: Box): number => ("nodes" in box ? Number(taking.has(box.key)) : 2);
  // The first arrows of a box are drawn outermost. That suits views, whose nodes are mostly dead ends, and keeps the
  // other readers of a log from crossing them on their way to the rest of the graph.
  const isToView = ({ to }: Arrow): number => Number(ends.get(to)?.[0]?.kind === "view");
  return {
    boxes: boxes.sort((a, b) => rank(a) - rank(b) || byName(a.key, b.key)),
    arrows: arrows.sort(
      (a, b) => byName(a.from, b.from) || isToView(b) - isToView(a) || byName(a.to, b.to),
    ),
  };
}

/** The flows of the ends that match, and the other flows of their channels, which say where the data comes from or goes. */
export function flowsAround(flows: readonly Flow[], isWanted: (end: End) => boolean): Flow[] {
  const wanted = flows.filter(({ from, to }) => isWanted(from) || isWanted(to));
  const ends = wanted.flatMap(({ from, to }) => [from, to]);
  const channels = new Set(ends.flatMap(({ kind, id }) => (kind === "node" ? [] : [id])));
  // A stream or a log comes with all its consumer groups and views, which would otherwise seem to have no nodes.
  const branches = flows.filter(({ to }) => to.kind === "consumer group" || to.kind === "view");
  for (const { from, to } of branches) if (channels.has(to.id)) channels.add(from.id);
  for (const { from, to } of branches) if (channels.has(from.id)) channels.add(to.id);
  const direct = new Set(wanted);
  return flows.filter(
    (flow) => direct.has(flow) || channels.has(flow.from.id) || channels.has(flow.to.id),
  );
}
