// What the rows and tests of streams, histories, views and zones share.
import type { PeerId } from "@mosaik/primitives";
import type { Link } from "@mosaik/transport";
import type { Scene } from "./scene.ts";
import type { Attempt } from "./table.ts";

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

/** Listens to a link on which a visitor speaks for itself. */
export function listenTo<Message>(link: Link<Message>): { messages: Message[]; items: number } {
  const heard = { messages: [] as Message[], items: 0 };
  link.listen({
    message: (message) => void heard.messages.push(message),
    data: (_, count) => {
      heard.items += count;
    },
    closed: () => {},
  });
  return heard;
}

let lastNumber = 0;

/** An attempt that sends a number which was never sent before, and succeeds if that number arrives. */
export function freshNumber(
  scene: Scene,
  send: (number: number) => unknown,
  hasArrived: (number: number) => boolean,
  withinMs?: number,
): Attempt {
  return async () => {
    const number = ++lastNumber;
    await send(number);
    return scene.comesTrue(() => hasArrived(number), withinMs);
  };
}
