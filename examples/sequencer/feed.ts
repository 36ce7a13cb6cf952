// A leader streams what it is building, before it commits it: see docs/guides/group-data.md.
import { defineStream, type Group, type Node } from "mosaik";
import { z } from "zod";

export const Deltas = defineStream("deltas", {
  schema: z.object({ token: z.int(), delta: z.string() }),
});

/** Streams what `build` yields whenever this member leads. Call it on every member. */
export function streamDeltas(
  node: Node,
  group: Pick<Group, "lead">,
  build: (signal: AbortSignal) => AsyncIterable<string>,
): Promise<void> {
  const producer = node.streams.produce(Deltas, { onlineWhen: { atLeast: 0 } });
  return group.lead(async ({ signal, token }) => {
    for await (const delta of build(signal)) await producer.send({ token, delta }, { signal });
  });
}

/** Yields the deltas of the latest leader that this reader has heard from. */
export async function* readDeltas(node: Node, signal: AbortSignal) {
  let highest = 0;
  for await (const item of node.streams.consume(Deltas, { signal })) {
    if (item.token < highest) continue;
    highest = item.token;
    yield item;
  }
}
