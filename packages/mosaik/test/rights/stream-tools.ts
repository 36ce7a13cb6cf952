// What the rows and tests of streams and zones share.
import type { PeerId } from "@mosaik/primitives";
import type { StreamPolicy } from "@mosaik/streams";
import { defineStream } from "../../src/index.ts";
import type { Scene } from "./scene.ts";
import type { Attempt } from "./table.ts";

/** The definition that visitors use, so that only the other side can refuse them. */
export const Unguarded = defineStream<number>("orders");

/** The same stream with rules, for the trusted nodes. */
export const guarded = (allow: StreamPolicy) => defineStream<number>("orders", { allow });

/** The option of a producer that sends whether or not it has consumers. */
export const alwaysOnline = { onlineWhen: { atLeast: 0 } } as const;

/** A rule that allows one node. */
export function only(node: {
  readonly peer: PeerId;
}): (other: { readonly peer: PeerId }) => boolean {
  return ({ peer }) => peer === node.peer;
}

/** Collects what a consumer gets, until it is closed. */
export function collect<Item>(items: AsyncIterable<Item>): Item[] {
  const collected: Item[] = [];
  void (async () => {
    for await (const item of items) collected.push(item);
  })();
  return collected;
}

let lastNumber = 0;

/** An attempt that sends a number which was never sent before, and succeeds if that number arrives. */
export function freshNumber(
  scene: Scene,
  sender: { send(number: number): unknown },
  hasArrived: (number: number) => boolean,
  withinMs?: number,
): Attempt {
  return async () => {
    const number = ++lastNumber;
    await sender.send(number);
    return scene.comesTrue(() => hasArrived(number), withinMs);
  };
}
