import type { Channel, End, Flow } from "./flows.ts";

/** The most channels of one kind between the same programs that are drawn one by one. */
const unfoldedMax = 3;

/**
 * Finds the channels that are drawn as one box, because they are of one kind and connect the same programs.
 *
 * @returns The key of the shared box by the id of each such channel. It stays the same when channels come and go.
 */
export function foldsOf(flows: readonly Flow[], keyOf: (end: End) => string): Map<string, string> {
  const channels = new Map<string, { kind: Channel["kind"]; neighbours: Set<string> }>();
  const connect = (end: End, neighbour: string): void => {
    if (end.kind === "node") return;
    const known = channels.get(end.id) ?? { kind: end.kind, neighbours: new Set() };
    known.neighbours.add(neighbour);
    channels.set(end.id, known);
  };
  for (const { from, to } of flows) {
    connect(from, `to ${keyOf(to)}`);
    connect(to, `from ${keyOf(from)}`);
  }
  const alike = Map.groupBy(channels, ([, { kind, neighbours }]) =>
    JSON.stringify([kind, ...[...neighbours].sort()]),
  );
  return new Map(
    [...alike].flatMap(([key, all]) =>
      all.length > unfoldedMax ? all.map(([id]) => [id, key] as const) : [],
    ),
  );
}
