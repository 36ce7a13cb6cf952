// One collection of each kind that discards data, behind one interface: it keeps its newest items up to a number.
import type { Node } from "mosaik";
import { z } from "zod";
import { defineMap, definePriorityQueue } from "../../../src/index.ts";
import { defineQueue } from "../../../src/jobs/index.ts";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import { collect } from "../../jobs/setup.ts";

/** A collection as one definition sees it. Each call is safe to repeat. */
interface Release {
  open(node: Node): Promise<{
    /** Stores the item with a serial number. */
    add(serial: number): Promise<unknown>;
    /** The serial numbers of the items that are left. */
    read(): Promise<number[]>;
    configure(items: number): Promise<void>;
  }>;
  /** Stores an item without opening the collection. */
  addInTransaction(node: Node, serial: number): Promise<unknown>;
}

/** A collection, and its definition for a number of items. Without a number, the definition omits the option. */
export interface Subject {
  readonly name: string;
  define(items: number | undefined): Release;
}

/** The records around an event are so much smaller than this that a retention by bytes keeps an exact number of events. */
const eventBytes = 2_000;

const log: Subject = {
  name: "definitions.log",
  define(items) {
    const retain = { bytes: items && items * eventBytes };
    const Log = defineEventLog(this.name, { schema: z.string(), retain });
    const event = "x".repeat(eventBytes);
    return {
      open: async (node) => {
        const opened = await node.open(Log);
        return {
          add: (serial) => opened.append(event, { id: String(serial) }),
          read: async () => {
            const { firstOffset, nextOffset } = await opened.status();
            return Array.from({ length: nextOffset - firstOffset }, (_, at) => firstOffset + at);
          },
          configure: (count) => opened.configure({ retain: { bytes: count * eventBytes } }),
        };
      },
      addInTransaction: (node, serial) =>
        node.transaction((tx) => tx.open(Log).append(event, { id: String(serial) })),
    };
  },
};

/** Its items are cancelled jobs, so it needs no worker. */
const queue: Subject = {
  name: "definitions.queue",
  define(items) {
    const Queue = defineQueue(this.name, { schema: z.number(), retain: { jobs: items } });
    const later = (serial: number) => ({ id: String(serial), delayMs: 365 * 86_400_000 });
    return {
      open: async (node) => {
        const opened = await node.open(Queue);
        return {
          add: async (serial) => {
            await opened.add(serial, later(serial));
            await opened.cancel(String(serial));
          },
          read: async () => (await collect(opened.jobs("cancelled"))).map(({ id }) => Number(id)),
          configure: (jobs) => opened.configure({ retain: { jobs } }),
        };
      },
      addInTransaction: async (node, serial) => {
        await node.transaction((tx) => tx.open(Queue).add(serial, later(serial)));
        await Queue.createHandle(node.data.client).cancel(String(serial));
      },
    };
  },
};

const cache: Subject = {
  name: "definitions.cache",
  define(entries) {
    const isBounded = entries !== undefined && Number.isFinite(entries);
    const limit = isBounded ? ({ entries, whenFull: "evict" } as const) : { entries };
    const Cache = defineMap(this.name, { key: z.number(), schema: z.number(), limit });
    return {
      open: async (node) => {
        const opened = await node.open(Cache);
        return {
          add: (serial) => opened.set(serial, 0),
          read: () => collect(opened.keys()),
          configure: (count) => opened.configure({ limit: { entries: count } }),
        };
      },
      addInTransaction: (node, serial) => node.transaction((tx) => tx.open(Cache).set(serial, 0)),
    };
  },
};

const ranking: Subject = {
  name: "definitions.ranking",
  define(keepHighest) {
    const Ranking = definePriorityQueue(this.name, {
      key: z.number(),
      schema: z.number(),
      keepHighest,
    });
    return {
      open: async (node) => {
        const opened = await node.open(Ranking);
        return {
          add: (serial) => opened.set(serial, 0, { priority: serial }),
          read: async () => (await collect(opened.entries())).map(({ key }) => key),
          configure: (count) => opened.configure({ keepHighest: count }),
        };
      },
      addInTransaction: (node, serial) =>
        node.transaction((tx) => tx.open(Ranking).set(serial, 0, { priority: serial })),
    };
  },
};

/** The collections of the workload. */
export const subjects: readonly Subject[] = [log, queue, cache, ranking];
