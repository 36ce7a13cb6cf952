import type { PeerId } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test, vi } from "vitest";
import { PeerWatcher, type WatchingNode } from "./peer-watcher.ts";

const never = () => new Promise<never>(() => {});
const peers = (...names: string[]) => new Set(names as PeerId[]);

function setUp(open: () => Promise<unknown>) {
  const world = new World({ seed: 1 });
  const inspect = vi.fn(open);
  const node = {
    diagnostics: { clock: world.clock(), inspect, context: { gate: { checksGrants: false } } },
    discovery: { catalog: { value: { peers: new Map() } } },
    connections: { value: new Map() },
  };
  const heard: string[] = [];
  const watcher = new PeerWatcher(node as unknown as WatchingNode, {
    readKey: undefined,
    nodesAtOnce: 3,
    openingMax: 1,
    openTimeoutMs: 1_000,
    pauseMs: () => 1_000,
    read: never,
    queued: (peer) => heard.push(`${peer} is queued`),
    failed: (peer) => heard.push(`${peer} failed`),
    event: (peer, { sequence }) => heard.push(`${peer} ${sequence}`),
  });
  return { world, inspect, heard, watcher };
}

test("nothing is reported about a peer that left while it waited to be connected", async () => {
  const answer = Promise.withResolvers<never>();
  const { world, inspect, heard, watcher } = setUp(() => answer.promise);
  watcher.follow(peers("slow", "leaving", "last"));
  watcher.follow(peers("slow", "last"));
  expect(inspect).toHaveBeenCalledOnce();
  answer.reject(new Error("the node is unreachable"));
  await world.run(1);
  expect(heard).toEqual(["slow failed", "last failed"]);
});

test("peers beyond the limit are queued when all are found at once", async () => {
  const { world, inspect, heard, watcher } = setUp(async () => ({ read: never }));
  watcher.follow(peers("a", "b", "c", "d"));
  await world.run(1);
  expect(inspect).toHaveBeenCalledTimes(3);
  expect(heard).toEqual(["d is queued"]);
});

test("events continue after a pause where they had stopped", async () => {
  const { world, heard, watcher } = setUp(async () => ({
    read: async () => ({ startedAt: 5 }),
    events: ({ after }: { after: number }) => [
      { kind: "event", sequence: after + 1, at: new Date(0) },
    ],
    close: () => {},
  }));
  for (let round = 0; round < 2; round++) {
    watcher.follow(peers("a"));
    await world.run(1);
    watcher.pause();
  }
  expect(heard).toEqual(["a 1", "a 2"]);
});
