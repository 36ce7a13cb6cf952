import { CatalogSection } from "@mosaik/discovery/internal";
import { createNode, lanTimings, type PeerId, parseGroupKey } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { Sum, Ticks } from "./definitions.ts";

/** Everything that a guest has received so far. */
export interface Sight {
  readonly peer: PeerId;
  /** Numbers of the stream, the newest, and whether each was greater than the one before. */
  readonly ticks: number;
  readonly newest: number;
  readonly inOrder: boolean;
  /** Numbers that it was told it missed. */
  readonly gaps: number;
  /** The sum, as its own copy of the group's state has it. */
  readonly total: number;
  /** The number of peers to which its node passes on entries. */
  readonly neighbours: number;
}

let look: (() => Promise<Sight>) | undefined;

/** Joins from whatever tab this runs in: reads the numbers, observes the group. */
export async function join({ invite, key }: { invite: string; key: string }): Promise<void> {
  const node = await createNode({ network: "browser", seeds: [invite] });
  const group = await node.groups.join(Sum, {
    key: parseGroupKey(key),
    storage: memoryStorage(),
    founders: 3,
    timings: lanTimings,
    participation: "observer",
  });
  const own = await node.diagnostics.inspect(node.peer);
  const numbers = node.streams.consume(Ticks);
  let [ticks, newest, inOrder] = [0, -1, true];
  look = async () => {
    const { value: total } = await group.query("total", undefined, { consistency: "weak" });
    const neighbours = (await own.read(CatalogSection)).neighbours.length;
    return {
      peer: node.peer,
      ticks,
      newest,
      inOrder,
      gaps: numbers.totals.gaps,
      total,
      neighbours,
    };
  };
  void (async () => {
    for await (const { n } of numbers) {
      inOrder &&= n > newest;
      [ticks, newest] = [ticks + 1, n];
    }
  })();
}

/** Returns everything that the guest has received so far. */
export async function see(): Promise<Sight | undefined> {
  return await look?.();
}
