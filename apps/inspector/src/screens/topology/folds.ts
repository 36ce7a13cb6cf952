import type { Channel, End, Flow } from "./flows.ts";

/** The most channels of one kind between the same programs that are drawn one by one. */
const unfoldedMax = 3;

/** The kind of a channel, and the keys of the boxes that feed it and that it feeds, as sorted lists in JSON. */
interface Wiring {
  readonly kind: Channel["kind"];
  readonly from: string;
  readonly to: string;
}

/**
 * Finds the channels that are drawn as one box, because they are of one kind and connect the same programs.
 *
 * @returns The key of the shared box by the id of each such channel. It stays the same when channels come and go.
 */
export function foldsOf(flows: readonly Flow[], keyOf: (end: End) => string): Map<string, string> {
  const inputs = Map.groupBy(flows, ({ to }) => to.id);
  const outputs = Map.groupBy(flows, ({ from }) => from.id);
  const listOf = (ends: readonly End[] = []): string =>
    ends.length === 0 ? "" : JSON.stringify([...new Set(ends.map(keyOf))].sort());
  const wirings = new Map<string, Wiring>();
  for (const { kind, id } of flows.flatMap(({ from, to }) => [from, to])) {
    if (kind === "node" || wirings.has(id)) continue;
    const from = listOf(inputs.get(id)?.map((flow) => flow.from));
    wirings.set(id, { kind, from, to: listOf(outputs.get(id)?.map((flow) => flow.to)) });
  }

  const foldsBy = (wiringOf: (own: Wiring) => Wiring) =>
    [...Map.groupBy(wirings, ([, own]) => JSON.stringify(wiringOf(own)))].filter(
      ([, all]) => all.length > unfoldedMax,
    );
  // A function has no handler while it moves to another worker, and no caller until its first call. The drawing would
  // jump each time, so a function with one open end stays with the only fold that its other end fits. The fold's
  // mark counts those without a handler. Other channels stay visible as dead ends.
  const complete = foldsBy((own) => own)
    .flatMap(([, [first]]) => first?.[1] ?? [])
    .filter(({ kind, from, to }) => kind === "function" && from !== "" && to !== "");
  const folds = foldsBy((own) => {
    const [fitting, another] = complete.filter(
      ({ kind, from, to }) =>
        kind === own.kind && ["", from].includes(own.from) && ["", to].includes(own.to),
    );
    return fitting === undefined || another !== undefined ? own : fitting;
  });
  return new Map(folds.flatMap(([key, all]) => all.map(([id]) => [id, key] as const)));
}
