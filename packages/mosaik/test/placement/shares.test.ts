/** @module-tag slow */

import { moveData } from "@mosaik/store/internal";
import { defineMap, type SharedMap, silentLogger } from "mosaik";
import { watchNetwork } from "mosaik/operations";
import { createTestCluster, type TestCluster } from "mosaik/testing";
import { assert, expect, test } from "vitest";
import { z } from "zod";

const mapIn = (space: string) => defineMap(`in-${space}`, { schema: z.string(), space });
const start = (quotaBytes: number) =>
  createTestCluster({
    space: ["default", "jobs", "events"],
    quotaBytes,
    latencyMs: [1, 5],
    log: silentLogger,
  });

/** Writes entries of 19 kB until one is refused, and returns their number. A burst can outrun its share, so it waits for that. */
async function fill(cluster: TestCluster, map: SharedMap<string, string>): Promise<number> {
  const write = async () => {
    for (let at = 0; ; at++) {
      await map.set(`${at}`, "x".repeat(19_000));
      await cluster.advance(50);
    }
  };
  await expect(write()).rejects.toMatchObject({
    code: "QUOTA_EXCEEDED",
    message: expect.stringMatching(/its share of .* other spaces .*--quota SIZE\)$/),
  });
  return map.size();
}

test("a space takes all but a quarter of the others' shares, and gives the room back with its data", async () => {
  await using cluster = await start(600_000);
  const client = await cluster.addNode();
  const [events, jobs] = [await client.open(mapIn("events")), await client.open(mapIn("jobs"))];
  expect([await fill(cluster, events), await fill(cluster, jobs)]).toEqual([26, 2]);
  await events.clear();
  await cluster.advance(100); // the lower share is committed first, and then the higher one
  expect([await fill(cluster, jobs), await fill(cluster, events)]).toEqual([26, 2]);
});

test("a voter that is down leaves a space its part of the free room, and is named when that is used up", async () => {
  await using cluster = await start(600_000);
  const client = await cluster.addNode();
  const [events, jobs] = [await client.open(mapIn("events")), await client.open(mapIn("jobs"))];
  for (let at = 0; at < 15; at++) await events.set(`${at}`, "x".repeat(19_000));
  await cluster.advance(100);
  const [, , voter] = cluster.dataNodes;
  assert(voter);
  cluster.crash(voter);
  await cluster.advance(5_000);
  expect(await fill(cluster, jobs)).toBe(5);
  await expect(jobs.set("more", "x".repeat(19_000))).rejects.toThrow(
    new RegExp(`${voter.peer} holds the quota down.* start or replace it`),
  );
  await using network = watchNetwork(client);
  const { problems } = await cluster.advanceUntil(network.settle());
  expect(problems.filter(({ title }) => title.endsWith("full"))).toMatchObject([
    { title: "The space jobs is nearly full", remedy: expect.stringMatching(/^start or replace /) },
  ]);
});

test("a collection moves to a space whose share has to grow for it, unless the machines lack the room", async () => {
  await using cluster = await start(6_000_000);
  const client = await cluster.addNode();
  const events = await client.open(mapIn("events"));
  const move = (to: string) =>
    cluster.advanceUntil(moveData(client.data.client, { to, collections: ["in-events"] }));
  for (let at = 0; at < 24; at++) await events.set(`${at}`, "x".repeat(100_000));
  expect(await move("jobs")).toMatchObject({ entries: 24 });
  for (let at = 24; at < 32; at++) await events.set(`${at}`, "x".repeat(100_000));
  await expect(move("events")).rejects.toThrow("the quota of the target has only");
});
