import { packedFormOf } from "@mosaik/primitives/internal";
import { afterEach, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { defineTopic } from "../../src/topics/index.ts";
import { inCluster, type Node, range } from "./cluster.ts";

const Row = z.object({ n: z.number(), at: z.date(), text: z.string() });
/** It accepts the same values, but would read the bytes of `Row` wrongly. */
const Swapped = z.object({ text: z.string(), at: z.date(), n: z.number() });
const row = (n: number, text = "") => ({ n, at: new Date(1_000 * n), text });
const Rows = defineTopic("rows", { schema: Row });

function formOfRows() {
  const form = packedFormOf(Row);
  if (form === undefined) throw new Error("the schema has a packed form");
  return form;
}

/** Collects the values of a subscription, and the reasons of its gaps. */
async function collect(node: Node, schema?: z.ZodType): Promise<unknown[]> {
  const seen: unknown[] = [];
  await node.topics.subscribe(defineTopic("rows", schema && { schema }), "a", {
    onMessage: ({ value }) => seen.push(value),
    onGap: ({ reason }) => seen.push(reason),
  });
  return seen;
}

afterEach(() => void vi.restoreAllMocks());

describe("the messages of a topic", () => {
  it("are packed for nodes with the same form, and converted once for all others", () =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node();
      const seen = [await collect(publisher, Row)];
      for (const schema of [Row, Swapped, undefined])
        seen.push(await collect(await cluster.node(), schema));
      await publisher.topics.publish(Rows, "a", row(0));
      await cluster.sleep(5_000);
      const decode = vi.spyOn(formOfRows(), "decode");
      const convert = vi.spyOn(formOfRows(), "toSuperjson");
      await publisher.topics.publish(Rows, "a", row(1));
      await cluster.sleep(1_000);
      expect(seen).toEqual(range(4).map(() => [row(0), row(1)]));
      expect([decode.mock.calls.length, convert.mock.calls.length]).toEqual([2, 1]);
    }));

  it("reach a node without the form in a burst, beside one that has it", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node();
      const schema = z.array(Row);
      const Lists = defineTopic("rows", { schema });
      const seen = [
        await collect(await cluster.node(), schema),
        await collect(await cluster.node()),
      ];
      await publisher.topics.publish(Lists, "a", []);
      await cluster.sleep(5_000);
      const list = range(20).map((n) => row(n));
      for (const _ of range(15_000)) await publisher.topics.publish(Lists, "a", list);
      await cluster.sleep(5_000);
      expect(seen.map((one) => one.filter(Array.isArray).length)).toEqual([15_001, 15_001]);
    }),
  );

  it("are read by each subscription of a node with its own schema", () =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      const first = await collect(subscriber, Row);
      await publisher.topics.publish(Rows, "a", row(0));
      await cluster.sleep(5_000);
      const swapped = await collect(subscriber, Swapped);
      const strict = await collect(subscriber, Row.extend({ n: z.number().max(1) }));
      const own = await collect(publisher, Swapped);
      await publisher.topics.publish(Rows, "a", row(1));
      await publisher.topics.publish(Rows, "a", row(2));
      await publisher.topics.publish(defineTopic("rows", { schema: Swapped }), "a", row(3));
      await expect(publisher.topics.publish(Rows, "a", row(Number.NaN))).rejects.toMatchObject({
        code: "INVALID_VALUE",
      });
      await cluster.sleep(1_000);
      expect(first).toEqual([row(0), row(1), row(2), row(3)]);
      expect([swapped, own]).toEqual(range(2).map(() => [row(1), row(2), row(3)]));
      expect(strict).toEqual([row(1), "unreadable", "unreadable"]);
    }));

  it("reach nodes of both forms when a burst has to wait for room", () =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 1024 * 1024 } });
      const seen = [
        await collect(await cluster.node(), Row),
        await collect(await cluster.node(), Swapped),
      ];
      const rows = range(40).map((n) => row(n, "x".repeat(100_000)));
      await publisher.topics.publish(Rows, "a", row(0));
      await cluster.sleep(5_000);
      await Promise.all(rows.map((value) => publisher.topics.publish(Rows, "a", value)));
      await cluster.sleep(5_000);
      expect(seen).toEqual(range(2).map(() => [row(0), ...rows]));
    }));
});
