import type { FloorAddress, FloorPlace } from "../floor.ts";

/** The value of every key and job, which takes about 100 bytes. As an event, it takes 1 kB. */
export interface Mail {
  readonly to: string;
  readonly note: string;
  readonly sentAtMs: number;
}

/** What the jobs of a case use. BullMQ is given the ids too, and JetStream has no keys. */
type JobFeature = "ids" | "keys" | "oneKey" | "priorities" | "delays" | "steps";

/** How a node of mosaik joins its network. */
export interface NodePlace {
  readonly network: string;
  readonly seeds: readonly string[];
  /** Makes it a data node. */
  readonly data?: { readonly dir: string; readonly founders: number };
  /** The secret key in hexadecimal that signs the tickets, if the network has tickets. */
  readonly issuerKey: string | undefined;
}

interface Worker {
  close(): Promise<unknown>;
}

/** What the workloads need from a system. For an event log, the jobs are the events of a consumer group. */
export interface Store {
  set(key: string, mail: Mail): Promise<unknown>;
  setMany(entries: readonly (readonly [string, Mail])[]): Promise<unknown>;
  get(key: string): Promise<Mail | undefined>;
  /** Exchanges the values of two keys in a transaction. */
  swap(one: string, other: string): Promise<unknown>;
  increment(): Promise<number>;
  /** Increments the same counter by reading it, and writing it if it has not changed. */
  update(): Promise<unknown>;
  /** Stores an order and increments the counter in one transaction. */
  order(key: string, mail: Mail): Promise<unknown>;
  /** Takes the next number of the counter and stores it under a key, in one transaction. */
  invoice(key: string): Promise<unknown>;
  add(mail: Mail, feature?: JobFeature): Promise<unknown>;
  addMany(mails: readonly Mail[]): Promise<unknown>;
  work(onStart: (mail: Mail) => void, feature?: JobFeature): Worker | Promise<Worker>;
  unfinishedJobs(): Promise<number>;
}

/** Stands for a method of {@link Store} that no case calls on a system. */
export function notCompared(): never {
  throw new Error("this system is not compared in this operation");
}

/** The methods of {@link Store} that an event log does not have. */
export const onlyEvents = {
  set: notCompared,
  setMany: notCompared,
  get: notCompared,
  swap: notCompared,
  order: notCompared,
  invoice: notCompared,
  increment: notCompared,
  update: notCompared,
  addMany: notCompared,
};

/** How many jobs a worker runs at the same time. */
export const concurrency = 64;

/** A random whole number from 0 to `count - 1`. It is cheaper than `randomInt`, and runs for every operation. */
export function pick(count: number): number {
  return Math.floor(Math.random() * count);
}

/** What a client does again and again. */
export interface Load {
  readonly operation: "set" | "get" | "swap" | "order" | "invoice" | "increment" | "update" | "add";
  readonly pending: number;
  /** Each operation chooses at random among this many keys. */
  readonly keys?: number;
  readonly feature?: JobFeature | undefined;
  /** The size of each value or job, if it is not the usual one. */
  readonly bytes?: number;
  /** Ends the round after this many operations, even if there is time left. */
  readonly countMax?: number;
  /** Starts operations at this steady rate, however many are pending. */
  readonly perSecond?: number | undefined;
}

/** The number of operations in a round, and a sample of their latencies. */
export interface Round {
  readonly count: number;
  readonly timesUs: readonly number[];
}

interface Call<Ask, Answer = void> {
  readonly ask: Ask;
  readonly answer: Answer;
}

/** The calls to a process, which is a data node or a client of any system. */
export interface Calls {
  /** Starts a node of mosaik, and returns its invite. */
  readonly join: Call<NodePlace, string>;
  /** Opens the maps and the queue on that node. */
  readonly openOurs: Call<null>;
  /** Opens an event log on that node instead. */
  readonly openOurLog: Call<null>;
  readonly openJetStream: Call<{ readonly ports: readonly number[] }>;
  /** Appends events in large batches. */
  readonly fillLog: Call<{ readonly events: number }>;
  /** Appends events to another log, which keeps next to none of them. */
  readonly passEvents: Call<{ readonly events: number }>;
  /** Reads the whole log, and returns the number of its events. */
  readonly replayLog: Call<null, number>;
  /** With a certificate, it connects with TLS. */
  readonly openRedis: Call<{
    readonly port: number;
    readonly hasReplicas: boolean;
    readonly cert: string | undefined;
  }>;
  readonly serveFloor: Call<FloorPlace, FloorAddress>;
  readonly openFloor: Call<{
    readonly leader: FloorAddress;
    readonly follower: FloorAddress | undefined;
    readonly isLog: boolean;
  }>;
  readonly openEtcd: Call<{ readonly url: string }>;
  readonly openPostgres: Call<{ readonly url: string }>;
  readonly fillKeys: Call<{ readonly keys: number }>;
  /** Adds jobs until this many are unfinished. */
  readonly fillJobs: Call<{ readonly jobs: number }>;
  readonly load: Call<Load & { readonly ms: number }, Round>;
  /** Reads a key once a second from now on. A read that fails ends the process. */
  readonly readEverySecond: Call<null>;
  readonly increment: Call<null, number>;
  /** Starts a worker that stays. */
  readonly work: Call<Pick<Load, "feature">>;
  /** Returns the jobs that this worker has started since the last call, with the times since they were added. */
  readonly takeStarted: Call<null, Round>;
  readonly unfinishedJobs: Call<null, number>;
  /** Runs a worker until the time is over or it has started `jobsMax` jobs, and closes it. */
  readonly drain: Call<{ readonly ms: number; readonly jobsMax: number }, Round>;
}
