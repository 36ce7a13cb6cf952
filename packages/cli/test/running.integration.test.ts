import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemoryDisk } from "@mosaik/groups/memory";
import { createGroupKey, createNode, defineMap, lanTimings } from "mosaik";
import { memoryStorage, noMachine } from "mosaik/advanced";
import type { ProbedNode } from "mosaik/internal";
import { serveHealth } from "mosaik/operations";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";
import { golden, nowhere } from "./transcript.ts";

const served = ["--health", ":0", "--metrics", ":0"];

test.each([
  ["node", ["--listen", "127.0.0.1:0"], ["--listen", "nowhere"]],
  [
    "relay",
    ["--listen", "127.0.0.1:0", "--max-reservations", "16", "--limit-hourly", "4G"],
    ["--limit-bytes", "some"],
  ],
])("%s prints its addresses and stops cleanly", (command, options, wrong) =>
  golden(
    nowhere,
    command,
    {
      args: [command, ...options, ...served, "--network", "field"],
      until: /invite.*\n/,
      by: "SIGTERM",
    },
    [command, ...wrong, "--network", "field"],
    [command],
  ),
);

test("a node with a folder has the same key after a restart", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-cli-"));
  const peers = [];
  for (let start = 0; start < 2; start++) {
    const args = [
      "node",
      "--network",
      "restarted",
      "--listen",
      "127.0.0.1:0",
      "--dir",
      "data",
      "--data",
      "none",
      "--json",
    ];
    const { exitCode, out, err } = await invoke(args, { cwd, until: /\n/, by: "SIGTERM" });
    expect(exitCode, err).toBe(0);
    peers.push(JSON.parse(out).peer);
  }
  const { out } = await invoke(["id", "peer", "data/node.key", "--json"], { cwd });
  expect(peers).toEqual([JSON.parse(out).id, JSON.parse(out).id]);
  rmSync(cwd, { recursive: true });
});

test("a node with a folder is a data node, which has the data after a restart", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-cli-"));
  const Visits = defineMap("visits", { schema: z.number() });
  for (const expected of [1, 2]) {
    const stop = new AbortController();
    const announced = Promise.withResolvers<string>();
    const args = [
      "node",
      "--network",
      "kept",
      "--listen",
      "127.0.0.1:0",
      "--dir",
      "data",
      "--founders",
      "1",
    ];
    const running = invoke(args, { cwd, signal: stop.signal, onOut: announced.resolve });
    const { addresses, data } = JSON.parse(await announced.promise);
    expect(data).toBe("disk");
    {
      await using client = await createNode({ network: "kept", listen: [], seeds: addresses });
      expect(await (await client.open(Visits)).increment("home")).toBe(expected);
    }
    stop.abort();
    await running;
  }
  rmSync(cwd, { recursive: true });
});

test.each([
  ["--data disk", "--data disk needs a folder"],
  ["--data memory --replicas 3", "--replicas has no effect in memory"],
  ["--data memory --leave-on-close", "--leave-on-close needs a data node on disk"],
  ["--dir unused --replicas 8", "replicas must be"],
  ["--founders 3", "--founders has no effect on a node that keeps no shared data"],
  ["--space events", "--space has no effect on a node that keeps no shared data"],
  ["--data memory --space a --space b,a", "space must list 1 to 16 different names"],
  ["--data memory --replace-after 5m", "--replace-after has no effect"],
  ["--dir unused --replace-after 5ms", "replaceAfterMs must be"],
  ["--data memory --join-only", "--join-only needs a data node on disk"],
  ["--quota 1G", "--quota has no effect on a node that keeps no shared data"],
  ["--data memory --quota 500", "--quota must be at least 64k"],
  ["--data memory --founders 0", "expected an integer of at least 1"],
])("node %s is refused", async (options, message) => {
  const { exitCode, err } = await invoke(["node", "--network", "field", ...options.split(" ")]);
  expect(err).toContain(message);
  expect(exitCode).toBe(2);
});

/** Status and text of the answer to a probe of a node. */
async function probe(node: ProbedNode, path: string) {
  await using health = await serveHealth(node, { listen: "127.0.0.1:0" });
  const answer = await fetch(`${health.url}${path}`);
  return [answer.status, await answer.text()];
}

const ready = [200, "ready\n"];
const listen = ["127.0.0.1:0"];

test("a node is ready once it has reached a seed, the first of a network at once", async () => {
  await using first = await createNode({ network: "field", listen });
  await using second = await createNode({ network: "field", listen, seeds: first.addresses });
  await using alone = await createNode({ network: "field", listen, seeds: ["127.0.0.1:1"] });
  await vi.waitUntil(() => second.discovery.joined.value, 60_000);
  expect(await probe(first, "/readyz")).toEqual(ready);
  expect(await probe(second, "/readyz")).toEqual(ready);
  expect(await probe(alone, "/readyz")).toEqual([503, "no seed has been reached\n"]);
  expect(await probe(alone, "/healthz")).toEqual([200, "ok\n"]);
});

test("a member of a group is not ready once the group has lost its majority", async () => {
  await using first = await createNode({ network: "field", listen });
  const seeds = first.addresses;
  const second = await createNode({ network: "field", listen, seeds });
  const joined = { key: createGroupKey(), founders: 2, timings: lanTimings };
  const disk = () => ({ ...joined, storage: memoryStorage({ disk: new MemoryDisk() }) });
  const [group] = await Promise.all([
    first.groups.join(noMachine, disk()),
    second.groups.join(noMachine, disk()),
  ]);
  await group.when.settled();
  expect(await probe(first, "/readyz")).toEqual(ready);
  await second.close();
  await vi.waitUntil(() => !group.status.value.ready, 60_000);
  expect(await probe(first, "/readyz")).toEqual([503, "a group is not ready\n"]);
});
