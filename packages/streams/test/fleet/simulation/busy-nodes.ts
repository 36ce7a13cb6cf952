import { defineStream } from "@mosaik/streams";
import type { BusyNodes } from "./plan.ts";
import type { Stage } from "./stage.ts";

const items = [1, 2, 3];

/** A new producer waits for the consumers that are there, although it has to ask their nodes about them. */
export async function playBusyNodes(stage: Stage, { otherStreams }: BusyNodes): Promise<void> {
  const { sim, dice, name, hub, fleet } = stage;
  const ended = new AbortController();
  const { signal } = ended;
  const readers = dice.sample(fleet, dice.between(2, 3));
  for (const { node } of readers) {
    for (let at = 0; at < otherStreams; at++)
      node.streams.consume(defineStream(`${name}-other-${at}`), { signal });
  }
  for (let at = 0; at < 4; at++) {
    const Answer = defineStream<number>(`${name}-${at}`);
    const consumers = readers.map(({ node }) => node.streams.consume(Answer, { signal }));
    await sim.sleep(2_000);
    const producer = hub.node.streams.produce(Answer, { signal });
    for (const item of items) await producer.send(item);
    if (
      await sim.until(() => consumers.every(({ totals }) => totals.items === items.length), 2_000)
    )
      sim.count("answers");
    else sim.violation(`${Answer.name}: a waiting consumer has missed the first items`);
  }
  ended.abort();
}
