import { discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { defineStream, streams } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../../discovery/test/simulated-network.ts";
import { history } from "../index.ts";
import { HistoryProtocol } from "../wire.ts";

const Word = defineStream("word", { schema: z.string() });

test("readers of a history that fails retry at different times", () => {
  const network = new SimulatedNetwork({ latencyMs: [1, 1] });
  return network.run(async () => {
    const server = await network.manual();
    const attempts = new Map<PeerId, number[]>();
    const refuse = (link: { readonly peer: PeerId; close(reason: "overloaded"): void }): void => {
      attempts.set(link.peer, [...(attempts.get(link.peer) ?? []), network.world.elapsedMs]);
      link.close("overloaded");
    };
    server.context.serve(HistoryProtocol, refuse);
    server.discovery.offer("stream.history", Word.id);
    // A reader of history keeps asking as long as it waits for the items of a producer.
    server.discovery.offer("stream.producer", Word.id);
    for (let count = 0; count < 5; count++) {
      const node = await network.start({
        discovery: discovery(),
        streams: streams(),
        history: history(),
      });
      await network.until(() => node.discovery.catalog.value.peers.has(server.peer));
      node.history.consume(Word, { tuning: { gapTimeoutMs: 120_000 } });
    }

    const readers = (): number[][] => [...attempts.values()].filter((times) => times.length >= 8);
    await network.until(() => readers().length === 5, 120_000);

    // Without jitter, every reader takes the same time for its first eight attempts.
    const durations = readers().map((times) => (times[7] ?? 0) - (times[0] ?? 0));
    expect(Math.max(...durations) - Math.min(...durations)).toBeGreaterThan(500);
  });
});
