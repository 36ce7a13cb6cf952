import { collections, defineMap, type MapReader, type MapWriter } from "@mosaik/collections";
import { discovery } from "@mosaik/discovery";
import { defineMachine, groups, lanTimings, parseGroupKey } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { type Codec, condition } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, writersCount } from "./calls.ts";
import { measureSnapshot } from "./snapshot.ts";

const Entries = defineMap("bench", {
  durability: "memory",
  schema: z.number(),
});

/** The least that a map does: it keeps values by key. */
const Plain = defineMachine("bench-plain", {
  commandCodec: msgpackCodec as Codec<readonly [key: string, value: number]>,
  resultCodec: msgpackCodec as Codec<number>,
  create: () => {
    const values = new Map<string, number>();
    return {
      apply: ([key, value]: readonly [string, number]) => values.set(key, value).size,
      query: (key: string) => values.get(key),
      snapshot: () => [...values].map((entry) => msgpackCodec.encode(entry)),
      restore: (chunk: Uint8Array) => {
        const entry = msgpackCodec.decode(chunk);
        if (entry.ok) values.set(...(entry.value as [string, number]));
      },
    };
  },
});

let node: Awaited<ReturnType<typeof startNode>> | undefined;
let plain: Awaited<ReturnType<typeof joinPlain>> | undefined;
let collection: MapReader<string, number> | undefined;
let writer: MapWriter<string, number> | undefined;
let isResting = false;
let losses = 0;

function opened<Handle>(handle: Handle | undefined): Handle {
  if (handle === undefined) throw new Error("the collection is not open, or only to read");
  return handle;
}

const startNode = (network: string, seeds: readonly string[] = []) =>
  composeNode({
    network,
    seeds,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), groups: groups(), collections: collections() },
  });

const joinPlain = (key: string) =>
  opened(node).groups.join({
    key: parseGroupKey(key),
    machine: Plain,
    storage: memoryStorage(),
    founders: writersCount,
  });

function countLosses({ status }: MapReader<string, number>): void {
  let { role } = status.value;
  status.subscribe((now) => {
    if (role === "leader" && now.role !== "leader") losses++;
    role = now.role;
  });
}

const answers: Answers<Calls> = {
  open: async ({ key, seeds, as, lan }) => {
    node = await startNode("bench", seeds);
    const options = {
      key: parseGroupKey(key),
      storage: memoryStorage(),
      founders: writersCount,
      ...(lan && { timings: lanTimings }),
    };
    if (as === "reader") collection = await node.collections.reader(Entries, options);
    else collection = writer = await node.collections.writer(Entries, options);
    if (lan) countLosses(collection); // a listener has a cost with every write: `writes` is measured without
    return node.invite();
  },
  warm: async () => {
    await (await startNode("unused")).close();
    measureSnapshot(1_000);
    return null;
  },
  compute: async ({ ms }) => {
    const endsAt = performance.now() + ms;
    while (performance.now() < endsAt) {
      const turnEndsAt = performance.now() + 4;
      while (performance.now() < turnEndsAt);
      await new Promise(setImmediate);
    }
    return null;
  },
  rest: async () => {
    isResting = true;
    return null;
  },
  losses: async () => {
    const since = losses;
    losses = 0;
    return since;
  },
  online: async () => {
    const { status } = opened(collection);
    await condition(status, ({ online, members }) => online && members.length >= writersCount);
    return status.value.role;
  },
  fill: async ({ entries }) => {
    const all = (function* () {
      for (let at = 0; at < entries; at++) yield [`key ${at}`, at] as const;
    })();
    return (await opened(writer).setMany(all)).version;
  },
  reach: async ({ version }) => {
    await opened(collection).when.reaches(version);
    return opened(collection).size;
  },
  writes: async ({ ms, inFlight }) => {
    const to = opened(writer);
    const { seconds, timesUs } = await keepPending(inFlight, ms, (at) =>
      to.set(`key ${at % 10_000}`, at),
    );
    return timesUs.length / seconds;
  },
  joinPlain: async ({ key }) => {
    plain = await joinPlain(key);
    const { status } = plain;
    await condition(status, ({ online, members }) => online && members.length >= writersCount);
    return status.value.role;
  },
  plainWrites: async ({ ms, inFlight }) => {
    const to = opened(plain);
    const { seconds, timesUs } = await keepPending(inFlight, ms, (at) =>
      to.execute([`key ${at % 10_000}`, at]),
    );
    return timesUs.length / seconds;
  },
  reads: async ({ ms }) => {
    const from = opened(collection);
    const { size } = from;
    const begin = performance.now();
    let count = 0;
    let found = 0;
    while (performance.now() - begin < ms) {
      for (let at = 0; at < 1_000; at++, count++) {
        if (from.get(`key ${(count * 7_919) % size}`) !== undefined) found++;
      }
    }
    if (found !== count) throw new Error("a read found nothing");
    return (count * 1_000) / (performance.now() - begin);
  },
  pace: async ({ ms, perSecond }) => {
    const to = opened(writer);
    const times: number[] = [];
    const pending: Promise<void>[] = [];
    const begin = performance.now();
    const total = (ms * perSecond) / 1_000;
    isResting = false;
    for (let sent = 0; sent < total && !isResting; ) {
      // Latency counts from the scheduled time, so that a pause of this process is not hidden.
      const due = Math.min(total, ((performance.now() - begin) * perSecond) / 1_000);
      for (; sent < due; sent++) {
        const dueAt = begin + (sent * 1_000) / perSecond;
        const done = to.set(`key ${sent % 10_000}`, sent).then(() => {
          times.push(performance.now() - dueAt);
        });
        done.catch(() => {}); // the call fails below
        pending.push(done);
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await Promise.all(pending);
    return times;
  },
  live: async () => {
    const begin = performance.now();
    for (;;) {
      try {
        await opened(collection).read({ consistency: "strong" });
        return performance.now() - begin;
      } catch (error) {
        if (performance.now() - begin > 100_000) throw error;
      }
    }
  },
  snapshot: async ({ entries }) => measureSnapshot(entries),
};

serveCalls<Calls>(
  async () => answers,
  ["online", "writes", "joinPlain", "plainWrites", "reads", "pace", "snapshot", "compute"],
);
