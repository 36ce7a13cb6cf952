import { seriesRetentionMs } from "@mosaik/primitives/internal";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineFunction, defineQueue, defineStream } from "../../src/index.ts";
import { createTestNode, type TestNode } from "../../src/testing.ts";

const schema = z.number();

/** A longer step would be skipped as idle time. */
async function pass(node: TestNode, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 1_000) await node.advance(1_000);
}

/** The kinds of the metrics that have a series with this label value, after the next measurement. */
async function kindsOf(node: TestNode, label: string): Promise<string[]> {
  await pass(node, 6_000);
  await using tool = await node.diagnostics.inspect(node.peer);
  const metrics = Object.values(await tool.read(MetricsSection));
  const found = metrics.filter((metric) => label in { ...metric.numbers, ...metric.distributions });
  return [...new Set(found.map(({ kind }) => kind))].sort();
}

test("the gauges of streams and functions end with them, and their other series later", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const Match = defineStream("match", { schema });
  const handles = [
    node.streams.produce(Match),
    node.streams.consume(Match),
    node.functions.serve(defineFunction("match", { input: schema, output: schema }), () => 1),
  ];
  await pass(node, 2 * seriesRetentionMs);
  expect(await kindsOf(node, "match")).toEqual(["counter", "gauge", "histogram"]);
  for (const handle of handles) await handle.close();
  expect(await kindsOf(node, "match")).toEqual(["counter", "histogram"]);
  await pass(node, seriesRetentionMs + 10_000);
  expect(await kindsOf(node, "match")).toEqual([]);
});

test.each(["closed", "running"])(
  "a dropped queue leaves no series of its %s worker",
  async (state) => {
    await using node = await createTestNode();
    const queue = await node.open(defineQueue("tenant", { schema }));
    const worker = queue.work(() => {});
    await queue.waitFor(await queue.add(1));
    if (state === "closed") await worker.close();
    expect(await kindsOf(node, "tenant")).toEqual(["gauge", "histogram"]);
    await node.data.drop("tenant");
    // A running worker creates its queue again.
    expect(await kindsOf(node, "tenant")).toEqual(state === "closed" ? [] : ["gauge"]);
  },
);

test("the series of a closed worker expire while its queue stays", { tags: "slow" }, async () => {
  await using node = await createTestNode();
  const queue = await node.open(defineQueue("tenant", { schema }));
  const worker = queue.work(() => {});
  await queue.waitFor(await queue.add(1));
  await worker.close();
  await pass(node, seriesRetentionMs + 10_000);
  expect(await kindsOf(node, "tenant")).toEqual(["gauge"]);
});
