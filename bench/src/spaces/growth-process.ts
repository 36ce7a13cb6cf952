import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { PlacementSection } from "@mosaik/store/internal";
import { createNode, defineMap, type Node, type PeerId } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { GrowthCalls } from "./calls.ts";

const valueBytes = 500;
const entriesPerBatch = 500;

const tally = { writes: 0, failedCalls: 0, lostLocks: 0, longestWriteMs: 0 };
let node: Node;
let isLoading = true;
let loads: Promise<void>[] = [];

const newValue = (): string => randomBytes(0.75 * valueBytes).toString("base64");

/** Fills a map, and returns the load on it: it is overwritten at a fixed rate under a lock, and checked at the end. */
async function prepareLoad(space: string, entries: number, perSecond: number) {
  const map = await node.open(defineMap(`in-${space}`, { schema: z.string(), space }));
  const expected = new Map(Array.from({ length: entries }, (_, at) => [`k${at}`, newValue()]));
  const all = [...expected];
  for (let from = 0; from < entries; from += entriesPerBatch)
    await map.setMany(all.slice(from, from + entriesPerBatch));

  const write = async (key: string): Promise<void> => {
    const [value, startMs] = [newValue(), performance.now()];
    try {
      await map.set(key, value);
      expected.set(key, value);
    } catch (error) {
      console.error(`A write to ${space} failed:`, error);
      tally.failedCalls += 1;
      expected.delete(key); // it may have either value
    }
    tally.writes += 1;
    tally.longestWriteMs = Math.max(tally.longestWriteMs, performance.now() - startMs);
  };
  const lock = await node.lock("held", { space });
  return async (): Promise<void> => {
    const pending = new Set<Promise<void>>();
    const startMs = performance.now();
    // A write does not wait for the one before it, so that a pause does not lower the load.
    for (let number = 0; isLoading; number++) {
      const writing = write(`k${number % entries}`).finally(() => pending.delete(writing));
      pending.add(writing);
      await sleep(Math.max(0, startMs + (number * 1e3) / perSecond - performance.now()));
    }
    await Promise.all(pending);
    if (lock.signal.aborted) {
      console.error(`The lock in ${space} was lost:`, lock.signal.reason);
      tally.lostLocks += 1;
    }
    for await (const [key, value] of map.entries())
      if (expected.get(key) === value) expected.delete(key);
    if (expected.size > 0) throw new Error(`${space} has lost ${expected.size} writes`);
  };
}

const answers: Answers<GrowthCalls> = {
  async open(options) {
    node = await createNode({ network: "bench", ...options });
    return { invite: await node.invite(), peer: node.peer };
  },

  async holdings(peer) {
    // The coordinator has passed on what a data node said.
    await using inspection = await node.diagnostics.inspect(peer as PeerId);
    const { holds } = (await inspection.read(PlacementSection)).node;
    return holds.map(({ space, usedBytes, leads }) => ({
      space,
      bytes: usedBytes,
      isLeader: leads !== undefined,
    }));
  },

  async leave() {
    if (node.dataNode === undefined) throw new Error("this is not a data node");
    await node.dataNode.leave();
    await node.close();
    return null;
  },

  async startLoad({ spaces, entries, perSecond }) {
    const prepared = [];
    for (const space of spaces) prepared.push(await prepareLoad(space, entries, perSecond));
    // The writes are spread evenly. If all came in the same millisecond, six data nodes would queue for two cores.
    const gapMs = 1e3 / perSecond / spaces.length;
    loads = prepared.map((run, at) => sleep(at * gapMs).then(run));
    return null;
  },

  async stopLoad() {
    isLoading = false;
    await Promise.all(loads);
    return tally;
  },
};

serveCalls<GrowthCalls>(async () => answers, ["open"]);
