import { expect, test } from "vitest";
import { z } from "zod";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { call } from "../../src/engine/operation.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { addManyJobs, addSingleJobs } from "../../src/jobs/queue/operations/transitions/adding.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { appendEvents } from "../../src/replay/event-log/operations/log-operations.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";
import { collectWarnings } from "../warnings.ts";
import { numbers } from "./setup.ts";

const Events = numbers({ retain: { forMs: 1_000 } });
const Jobs = defineQueue("jobs", {
  schema: z.number(),
  retain: { jobs: 0 },
  duplicateWindowMs: 3_600_000,
});
const id = "A-7";

/** The ways to add a value with the id. */
const ways: Record<string, (node: Client, value: number) => Promise<unknown>> = {
  append: async (node, value) => (await node.open(Events)).append(value, { id }),
  appendMany: async (node, value) => (await node.open(Events)).appendMany([{ value, id }]),
  "append in a transaction": (node, value) =>
    node.transaction((tx) => tx.open(Events).append(value, { id })),
  add: async (node, value) => (await node.open(Jobs)).add(value, { id }),
  addMany: async (node, value) => (await node.open(Jobs)).addMany([{ value, id }]),
  "add in a transaction": (node, value) =>
    node.transaction((tx) => tx.open(Jobs).add(value, { id })),
};

async function startClient(cluster: Cluster) {
  const { warnings, log } = collectWarnings();
  return { node: await cluster.client({ log }), warnings };
}

test.for(Object.entries(ways))(
  "%s warns of a repeated id only if its value differs, even after the retention has removed the original",
  ([, add]) =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1 });
      const first = await cluster.client();
      (await first.open(Jobs)).work(() => {});
      await add(first, 1);
      await cluster.sleep(10_000);
      const { node, warnings } = await startClient(cluster);
      await add(node, 1);
      expect(warnings).toEqual([]);
      await add(node, 2);
      expect(warnings).toEqual([expect.stringContaining('the original with the id "A-7"')]);
    }),
);

test.for([
  { given: id, length: 1 },
  { given: id, length: 50_000 },
  { given: undefined, length: 1 },
  { given: undefined, length: 50_000 },
])(
  "a job with the id $given and $length characters is still compared after its duplicate window",
  { tags: "slow" },
  ({ given, length }) =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1 });
      const { node, warnings } = await startClient(cluster);
      const Texts = defineQueue("texts", { schema: z.string(), duplicateWindowMs: 1_000 });
      const texts = await node.open(Texts);
      const { id } = await texts.add("a".repeat(length), { id: given });
      await cluster.sleep(3_000);
      for (const [letter, count] of [
        ["a", 0],
        ["b", 3],
      ] as const) {
        const value = letter.repeat(length);
        await texts.add(value, { id });
        await texts.addMany([{ value, id }]);
        await node.transaction((tx) => tx.open(Texts).add(value, { id }));
        expect(warnings).toHaveLength(count);
      }
    }),
);

test("a difference is found in any character of a value", () =>
  inCluster(async (cluster) => {
    const node = await cluster.dataNode({ founders: 1 }, { log: collectWarnings().log });
    const texts = await node.open(defineEventLog("texts", { schema: z.string() }));
    const original = [..."x".repeat(29)];
    const values = [original, original, ...original.map((_, at) => original.with(at, "y"))];
    const outcomes = await texts.appendMany(values.map((value) => ({ value: value.join(""), id })));
    expect(outcomes.map(({ hasOtherValue }) => hasOtherValue ?? false)).toEqual(
      values.map((value) => value !== original),
    );
  }));

test("jobs that are deduplicated by name or that replace each other cause no warning", () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const { node, warnings } = await startClient(cluster);
    const jobs = await node.open(Jobs);
    for (const value of [1, 2]) {
      await jobs.add(value, { id: `${value}`, unique: "name" });
      await jobs.add(value, { id, replace: true });
    }
    expect(warnings).toEqual([]);
  }));

test("a node that may only add cannot find out the value of another node's event or job by guessing", () =>
  inCluster(async (cluster) => {
    const secretKey = new Uint8Array(32).fill(1);
    const probe = await cluster.client({ secretKey, seededWith: "none", isListening: false });
    await probe.close();
    const grants = {
      "*": ["append:log:events", "add:queue:jobs"],
      [probe.peer]: ["keep:data"],
    } as const;
    await cluster.dataNode({ founders: 1 }, { grants, secretKey });
    const [owner, guesser] = [await cluster.client(), await cluster.client()];
    const [own, other] = [await owner.open(Events), await guesser.open(Events)];
    await own.append(1, { id });
    expect(await other.append(2, { id })).toEqual({ offset: 0, isNew: false });
    expect(await own.append(2, { id })).toEqual({ offset: 0, isNew: false, hasOtherValue: true });

    // No handle sends an id without `opensWindow`, but a hostile client can.
    await (await owner.open(Jobs)).add(1, { id });
    const guess = [{ id: encodeKey(id), value: new Uint8Array(1) }];
    const { client } = guesser.data;
    expect(await client.run(call(Events, appendEvents, guess))).toEqual([
      { offset: 0, isNew: false },
    ]);
    expect(await client.run(call(Jobs, addManyJobs, guess))).toEqual([{ original: encodeKey(id) }]);
    expect(await client.run(call(Jobs, addSingleJobs, guess))).toMatchObject([
      { existing: { record: { fingerprint: null } } },
    ]);

    const generated = encodeKey((await (await owner.open(Jobs)).add(1)).id);
    const repeat = { id: generated, value: new Uint8Array(1), opensWindow: true };
    expect(await client.run(call(Jobs, addManyJobs, [repeat]))).toEqual([{ original: generated }]);
  }));
