import { setTimeout as pause } from "node:timers/promises";
import { moveData } from "@mosaik/store/internal";
import { defineMap } from "mosaik";
import { watchNetwork } from "mosaik/operations";
import { expect, type TestContext, test, vi } from "vitest";
import { z } from "zod";
import { collect } from "../../../store/test/jobs/setup.ts";
import { at, patience, startCluster } from "./cluster.ts";
import { patiently } from "./patiently.ts";
import { Jobs, ListHeld } from "./roles.ts";

/** Calls `write` with 0, 1, 2 and so on, until it is stopped. */
function keepWriting({ onTestFinished }: TestContext, write: (number: number) => Promise<unknown>) {
  let [written, isStopped] = [0, false];
  const writing = (async () => {
    for (; !isStopped; written++) {
      await patiently(() => write(written));
      await pause(10);
    }
  })();
  writing.catch(() => {}); // the methods below throw its error
  onTestFinished(() => {
    isStopped = true;
  });
  return {
    /** Waits for ten more writes. */
    goesOn: () =>
      Promise.race([writing, expect.poll(() => written, patience).toBeGreaterThan(written + 10)]),
    /** Returns the numbers of the acknowledged writes. */
    async stop(): Promise<number[]> {
      isStopped = true;
      await writing;
      return Array.from({ length: written }, (_, number) => number);
    },
  };
}

test("transactions go on and stay atomic when the leader freezes or is killed, and the verdict names the frozen node", async (context) => {
  const { node, startDataNode } = await startCluster(context);
  const dataNodes = await Promise.all([1, 2, 3].map(() => startDataNode({ founders: 3 })));
  using watch = watchNetwork(node);
  const findLeader = () =>
    vi.waitUntil(() => {
      const [group] = watch.assess().groups;
      return group?.mayLose === 1 && dataNodes.find(({ peer }) => peer === group.leader);
    }, patience);
  const blamed = () => watch.assess().problems.flatMap(({ causedBy }) => causedBy);

  // Both writers take credits from one pool, so their transactions conflict.
  const Balances = defineMap("balances", { schema: z.number() });
  const writers = ["ann", "bob"].map((name) =>
    keepWriting(context, (number) =>
      node.transaction(async (tx) => {
        const balances = tx.open(Balances);
        const [pool = 0, own = 0] = await balances.getMany(["pool", name]);
        if (own > number) return; // an attempt with an unknown outcome was committed
        await balances.set("pool", pool - 1);
        await balances.set(name, own + 1);
      }),
    ),
  );
  const writesGoOn = () => Promise.all(writers.map((writer) => writer.goesOn()));
  await writesGoOn();

  const frozen = await findLeader();
  await expect.poll(blamed, patience).not.toContain(frozen.peer);
  frozen.pause();
  await writesGoOn();
  await expect.poll(blamed, patience).toContain(frozen.peer);
  frozen.resume();

  await (await findLeader()).end("SIGKILL");
  await writesGoOn();
  const [ann = 0, bob = 0] = await Promise.all(
    writers.map(async ({ stop }) => (await stop()).length),
  );
  const balances = await patiently(async () =>
    (await node.open(Balances)).getMany(["ann", "bob", "pool"]),
  );
  expect(balances).toEqual([ann, bob, -ann - bob]);
});

// On every change, ../spaces/move.test.ts moves a queue with its jobs and workers, and spaces.integration.test.ts of the
// command line moves data between processes under writes.
test("a busy queue moves to another space, runs each job once, and no longer needs its old data node", {
  tags: "nightly",
}, async (context) => {
  const { node, start, startDataNode } = await startCluster(context);
  const [old, , ...workers] = await Promise.all([
    startDataNode({ founders: 1, space: "default" }),
    startDataNode({ founders: 1, space: "jobs" }),
    start("worker"),
    start("worker"),
  ]);
  const jobs = await patiently(() => node.open(Jobs));
  // The delay gives the move unfinished jobs to take along.
  const adder = keepWriting(context, (number) =>
    jobs.add(number, { id: `job-${number}`, delayMs: 250 }),
  );
  const allGoOn = async () => {
    await adder.goesOn();
    for (const { notes } of workers)
      await expect.poll(() => notes.length, patience).toBeGreaterThan(notes.length + 3);
  };
  await allGoOn();

  // Another node moves the queue, so the adder and the workers have to find out by themselves.
  const { data } = (await startCluster(context, { seeds: node.addresses })).node;
  await expect.poll(() => data.client.spaces().served, patience).toContain("jobs");
  await patiently(() => moveData(data.client, { to: "jobs", collections: [Jobs.name] }));
  expect(await patiently(() => data.list())).toMatchObject([{ name: Jobs.name, space: "jobs" }]);
  await allGoOn();
  old.pause();
  await allGoOn();

  const added = await adder.stop();
  await expect
    .poll(async () => (await jobs.status()).totals.completed, patience)
    .toBe(added.length);
  const runs = () => workers.flatMap(({ notes }) => notes.map(Number)).sort((a, b) => a - b);
  await expect.poll(runs, patience).toEqual(added);
});

// On every change, "growing and draining" in the store's simulation of placement moves replicas under writes, and
// placement.integration.test.ts of the command line moves them between real disks.
test("a replica moves to a data node that joins, and no write is lost meanwhile", {
  tags: "nightly",
}, async (context) => {
  const { node, startDataNode } = await startCluster(context);
  const spaces = ["default", "events"];
  const startOne = () => startDataNode({ space: spaces, founders: 3, replicas: 3 });
  const founders = await Promise.all([startOne(), startOne(), startOne()]);
  const writes = await Promise.all(
    spaces.map(async (space) => {
      const definition = defineMap(`in-${space}`, { key: z.number(), schema: z.number(), space });
      const map = await patiently(() => node.open(definition));
      return { map, writer: keepWriting(context, (number) => map.set(number, number)) };
    }),
  );
  for (const { writer } of writes) await writer.goesOn();

  const newcomer = await startOne();
  const placed = async () => {
    const held = await Promise.all(
      [...founders, newcomer].map((one) => node.functions.call(ListHeld, undefined, at(one))),
    );
    return { newcomer: held.at(-1)?.length, all: held.flat().sort() };
  };
  await expect
    .poll(placed, patience)
    .toEqual({ newcomer: 1, all: spaces.flatMap((space) => [space, space, space]) });

  for (const { map, writer } of writes) {
    await writer.goesOn();
    const written = await writer.stop();
    expect(await patiently(() => collect(map.values()))).toEqual(written);
  }
});
