// Two mistakes cannot be refused, because correct programs do the same. Each gets a warning, and changes nothing else.
import { createLogger } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineEventLog,
  defineFunction,
  defineMachine,
  defineMap,
  defineQueue,
  defineStream,
  defineTopic,
} from "../src/index.ts";
import { createTestNode, type TestNode } from "../src/testing.ts";

const schema = z.number();
const Counts = defineMap("counts", { schema });
const Refined = defineMap("refined", { schema: schema.refine((count) => count >= 0) });
const Mails = defineQueue("mails", { schema });
const Lines = defineEventLog("lines", { schema });
const Ticks = defineStream("ticks", { schema });
const News = defineTopic("news", { schema });
const Price = defineFunction("price", { output: schema });

async function startNode() {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "warn" && warnings.push(text)));
  const node = await createTestNode({ log });
  return { node, warnings, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

describe("a write through node.open in the callback of a transaction", () => {
  test.each<[string, (node: TestNode) => Promise<unknown>]>([
    ["counts", async (node) => (await node.open(Counts)).increment("a")],
    ["counts", async (node) => (await node.open(Counts)).update("a", (n) => n + 1, { initial: 0 })],
    ["refined", async (node) => (await node.open(Refined)).increment("a")],
    ["mails", async (node) => (await node.open(Mails)).add(1)],
    ["lines", async (node) => (await node.open(Lines)).append(1)],
  ])("is carried out, with one warning that names %s (%#)", async (name, write) => {
    await using started = await startNode();
    const { node, warnings } = started;
    for (const _ of [1, 2]) await node.transaction(() => write(node));
    expect(warnings).toEqual([expect.stringMatching(`^"${name}" was written .* Use tx.open`)]);
    const stored = (await node.data.list()).find((collection) => collection.name === name);
    expect(stored?.entries).toBeGreaterThan(0);
  });

  test("is not confused with reads, locks, or the writes of the transaction, of others or after it", async () => {
    await using started = await startNode();
    const { node, warnings } = started;
    const [counts, mails] = [await node.open(Counts), await node.open(Mails)];
    const [running, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const unrelated = running.promise.then(() => Promise.all([counts.set("b", 1), mails.add(2)]));
    let later: Promise<void> | undefined;
    await node.transaction(async (tx) => {
      running.resolve();
      await running.promise;
      await Promise.all([mails.counts(), counts.get("a"), node.open(Lines), unrelated]);
      await using _lock = await node.lock("report");
      await tx.open(Refined).increment("a");
      await tx.open(Counts).update("a", (count) => count + 1, { initial: 0 });
      await tx.open(Mails).add(1);
      await tx.open(Lines).append(1);
      later = ended.promise.then(() => counts.set("c", 1));
    });
    ended.resolve();
    await later;
    expect(warnings).toEqual([]);
  });
});

describe("an elected function that returns", () => {
  type Open = (node: TestNode, signal?: AbortSignal) => Promise<{ close(): unknown }>;
  const resources: [string, Open][] = [
    ["a worker", async (node, signal) => (await node.open(Mails)).work(() => {}, { signal })],
    ["a function", async (node, signal) => node.functions.serve(Price, () => 1, { signal })],
    ["a producer", async (node, signal) => node.streams.produce(Ticks, { signal })],
    ["a consumer", async (node, signal) => node.streams.consume(Ticks, { signal })],
    ["a subscription", async (node, signal) => node.topics.subscribe(News, "a", { signal })],
  ];

  test.each(resources)("gets a warning only while %s is open", async (_, open) => {
    await using started = await startNode();
    const { node, warnings } = started;
    await node.elect("closes", async () => (await open(node)).close());
    const stop = new AbortController();
    const withdrawn = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      await open(node, signal);
      stop.abort();
      await new Promise((resolve) => onAbort(signal, resolve));
    };
    await node.elect("waits", withdrawn, { signal: stop.signal });
    await node.advance(1_000);
    expect(warnings).toEqual([]);
    await node.elect("forgets", async () => void (await open(node)));
    expect(warnings).toEqual([expect.stringMatching(/election "forgets" has returned while/)]);
  });

  test("leaves open what it has opened, and is not blamed for what others open", async () => {
    await using started = await startNode();
    const { node, warnings } = started;
    const leading = Promise.withResolvers<void>();
    const producing = leading.promise.then(() => node.streams.produce(Ticks));
    await node.elect("migrate", async () => {
      leading.resolve();
      await producing;
    });
    expect(warnings).toEqual([]);
    await node.elect("start", () => void node.functions.serve(Price, () => 7));
    expect(await node.functions.call(Price)).toBe(7);
  });

  test("gets the warning as the function of a group's leader too", async () => {
    await using started = await startNode();
    const { node, warnings } = started;
    const Idle = defineMachine("idle", { initial: () => ({}), commands: {}, apply: {} });
    const group = await node.groups.join(Idle, { key: createGroupKey(), founders: 1 });
    await node.advanceUntil(group.lead(() => void node.functions.serve(Price, () => 1)));
    expect(warnings).toContainEqual(expect.stringMatching(/lead\(\) has returned while/));
  });
});
