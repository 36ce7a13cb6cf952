// A group that gives the payments of a stream one order: see docs/guides/group-data.md.
import {
  defineMachine,
  defineStream,
  type Group,
  type Node,
  Rejection,
  type StreamPosition,
} from "mosaik";
import { z } from "zod";

const Payment = z.object({ account: z.string().max(64), amount: z.int() });
type Payment = z.infer<typeof Payment>;
export const Payments = defineStream("payments", { schema: Payment });

type Block = { height: number; payments: readonly Payment[] };
type State = { height: number; position: StreamPosition; recent: Block[] };

export const Sequencer = defineMachine("sequencer", {
  initial: (): State => ({ height: 0, position: new Map(), recent: [] }),
  apply: {
    add(state, { height, payments, position }: Block & { position: StreamPosition }) {
      if (height !== state.height + 1) throw new Rejection("the block does not continue the chain");
      state.height = height;
      state.position = position;
      state.recent.push({ height, payments });
      if (state.recent.length > 300) state.recent.shift();
    },
  },
  query: {
    progress: ({ height, position }) => ({ height, position }),
    blocksAfter: ({ recent }, height: number) => recent.filter((block) => block.height > height),
  },
});

/** Commits the stream's payments whenever this member leads. Call it on every member. */
export function ingest(node: Node, group: Group<typeof Sequencer>): Promise<void> {
  return group.lead(async ({ signal }) => {
    let { height, position } = (await group.query("progress")).value;
    const consumer = node.streams.consume(Payments, { start: { position }, signal });
    for await (const payments of consumer.batches({ maxItems: 500 })) {
      height++;
      await group.execute("add", { height, payments, position: consumer.position });
    }
  });
}

/** Yields every block after `height`, and throws if the state no longer has the next block. */
export async function* follow(group: Group<typeof Sequencer>, height: number, signal: AbortSignal) {
  let last = height;
  for await (const _ of group.watch("progress", undefined, { signal })) {
    for (const block of (await group.query("blocksAfter", last)).value) {
      if (block.height !== last + 1) throw new Error(`the block ${last + 1} is no longer kept`);
      last = block.height;
      yield block;
    }
  }
}
