import { expect, test } from "vitest";
import { defineStream } from "../../src/index.ts";
import { createTestCluster } from "../../src/testing.ts";

const Texts = defineStream<string>("texts");

test.each([{ bytesPerSecond: 1_000 }, { bytesPerSecondEach: 1_000 }])(
  "no time is skipped while items wait under %j",
  { tags: "slow" },
  async (egress) => {
    await using cluster = await createTestCluster();
    const producer = (await cluster.addNode()).streams.produce(Texts, { egress });
    (await cluster.addNode()).streams.consume(Texts);
    for (let sent = 0; sent < 20; sent++) await producer.send("x".repeat(5_000));
    await cluster.advance(120_000);
    expect(producer.consumers[0]?.bytes).toBeGreaterThan(20 * 5_000);
  },
);
