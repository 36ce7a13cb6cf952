// This mistake cannot be refused, because correct programs do the same. It gets a warning, and changes nothing else.
import { createLogger } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineMap, defineQueue } from "../src/index.ts";
import { createTestNode, type TestNode } from "../src/testing.ts";

const schema = z.number();
const Counts = defineMap("counts", { schema });
const Refined = defineMap("refined", { schema: schema.refine((count) => count >= 0) });
const Mails = defineQueue("mails", { schema });
const Lines = defineEventLog("lines", { schema });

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
