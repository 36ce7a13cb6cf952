import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import type { GroupId, PeerId } from "@mosaik/primitives";
import { moveData, planMove } from "@mosaik/store/internal";
import { createNode, defineMap, defineQueue, type Node } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./calls.ts";

const Mail = z.object({ to: z.string(), number: z.number() });
const mailOf = (number: number) => ({ to: "customer 0000001", number });
const movedName = "moved";
/** The pause between the writes to a map that is not moved, in milliseconds. More writes would slow the move down. */
const writeEveryMs = 50;

let node: Node;
let isWriting = false;
let writers: Promise<number>[] = [];

const answers: Answers<Calls> = {
  async open(options) {
    node = await createNode({ network: "bench", ...options });
    return node.invite();
  },

  async membership() {
    if (node.dataNode === undefined) throw new Error("this is not a data node");
    const [held] = node.dataNode.spaces.values();
    if (held === undefined) return null;
    const { id, status } = held.group;
    const { instance, role, online, members } = status.value;
    const voters = members.filter(({ voting }) => voting).length;
    return {
      peer: node.peer,
      group: id,
      instance,
      isLeader: role === "leader",
      isOnline: online,
      voters,
    };
  },

  async fill(set) {
    const step = set.kind === "map" ? Math.min(2_000, Math.ceil(1e6 / set.valueBytes)) : 2_000;
    for (let from = 0; from < set.count; from += step) {
      const numbers = Array.from(
        { length: Math.min(step, set.count - from) },
        (_, at) => from + at,
      );
      if (set.kind === "queue") {
        const queue = await node.open(defineQueue(movedName, { schema: Mail }));
        await queue.addMany(numbers.map((number) => ({ value: mailOf(number) })));
      } else {
        const map = await node.open(defineMap(movedName, { schema: z.string() }));
        const text = (): string => randomBytes(0.75 * set.valueBytes).toString("base64");
        await map.setMany(numbers.map((number) => [`k${number}`, text()] as const));
      }
    }
    return null;
  },

  async move({ to }) {
    const request = { to, collections: [movedName] };
    const { pauseMs, entries, bytes } = await planMove(node.data.client, request);
    const { pausedMs } = await moveData(node.data.client, request);
    const moved = (await node.data.list()).find(({ name }) => name === movedName);
    if ((moved?.space ?? "default") !== to || moved?.entries !== entries || moved.bytes !== bytes)
      throw new Error(`${entries} entries were moved, but there is ${JSON.stringify(moved)}`);
    return { pausedMs, estimateMs: pauseMs, entries, bytes };
  },

  async backUpAndRestore({ peer, group, file }) {
    // The coordinator has passed on what a data node said.
    await using inspection = await node.diagnostics.inspect(peer as PeerId);
    await writeFile(file, downloadSnapshot(inspection, group as GroupId), { flush: true });
    const instance = await uploadSnapshot(inspection, group as GroupId, createReadStream(file));
    void rm(file);
    return instance;
  },

  async startWriting(spaces) {
    const maps = spaces.map(async (space) => {
      const map = await node.open(defineMap(`in-${space}`, { schema: z.number(), space }));
      // The first write after a restore waits for a new session, and may not know its outcome.
      await map.set("k", 0).catch(() => map.set("k", 0));
      return map;
    });
    isWriting = true;
    writers = (await Promise.all(maps)).map(async (map) => {
      let longestMs = 0;
      for (; isWriting; await sleep(writeEveryMs)) {
        const startMs = performance.now();
        await map.set("k", startMs);
        longestMs = Math.max(longestMs, performance.now() - startMs);
      }
      return longestMs;
    });
    return null;
  },

  stopWriting() {
    isWriting = false;
    return Promise.all(writers);
  },
};

serveCalls<Calls>(async () => answers, ["membership", "move"]);
