// A data node, or a client of any system. It loads only the libraries of its own side.
import { setTimeout as sleep } from "node:timers/promises";
import type { Node } from "mosaik";
import { keepPending, keepRate } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, type Load, type Mail, pick, type Round, type Store } from "./calls.ts";

const eventNote = "x".repeat(950);
let note = "x".repeat(50);
const newMail = (): Mail => ({ to: "ann@example.com", note, sentAtMs: nowUs() / 1e3 });
const keyOf = (number: number): string => `user:${number}`;

let node: Node;
let store: Store;
let orders = 0;
const startedAfterUs: number[] = [];

function operationOf({ operation, keys = 1, feature, bytes }: Load): () => Promise<unknown> {
  if (bytes !== undefined) note = Buffer.alloc(bytes, "x").toString();
  const anyKey = (): string => keyOf(pick(keys));
  switch (operation) {
    case "set":
      return () => store.set(anyKey(), newMail());
    case "get":
      return async () => {
        const key = anyKey();
        if ((await store.get(key))?.note !== note) throw new Error(`${key} has a wrong value`);
      };
    case "swap":
      return () => store.swap(anyKey(), anyKey());
    case "order":
      return () => store.order(`order:${process.pid}:${++orders}`, newMail());
    case "invoice":
      return () => store.invoice(`order:${process.pid}:${++orders}`);
    case "increment":
      return () => store.increment();
    case "update":
      return () => store.update();
    case "add":
      return () => store.add(newMail(), feature);
  }
}

/** Sending all latencies to the coordinator would take a noticeable part of a fast round. */
function roundOf(timesUs: readonly number[]): Round {
  const step = Math.ceil(timesUs.length / 2_000);
  return { count: timesUs.length, timesUs: timesUs.filter((_, at) => at % step === 0) };
}

/** Calls `write` for the numbers below `count` in parts of 250, four parts at a time. */
async function inParts(count: number, write: (part: number[]) => Promise<unknown>): Promise<void> {
  let next = 0;
  const writeParts = async (): Promise<void> => {
    while (next < count)
      await write(Array.from({ length: Math.min(250, count - next) }, () => next++));
  };
  await Promise.all(Array.from({ length: 4 }, writeParts));
}

const answers: Answers<Calls> = {
  async join(place) {
    node = await (await import("./sides/ours.ts")).join(place);
    return node.invite();
  },
  async openOurs() {
    store = await (await import("./sides/ours.ts")).openOurs(node);
  },
  async openOurLog() {
    note = eventNote;
    store = await (await import("./sides/our-log.ts")).openOurLog(node);
  },
  async openJetStream({ ports }) {
    note = eventNote;
    store = await (await import("./sides/jetstream.ts")).openJetStream(ports);
  },
  fillLog: ({ events }) => inParts(events, (part) => store.addMany(part.map(newMail))),
  async passEvents({ events }) {
    const log = await (await import("./sides/our-log.ts")).openShortLog(node);
    await inParts(events, (part) => log.appendMany(part.map(() => ({ value: newMail() }))));
  },
  replayLog: async () => (await import("./sides/our-log.ts")).replayLog(node),
  async openRedis({ port, hasReplicas, cert }) {
    store = await (await import("./sides/redis.ts")).openRedis(port, hasReplicas, cert);
  },
  serveFloor: async (place) => (await import("../floor.ts")).serveFloor(place),
  async openFloor({ leader, follower, isLog }) {
    if (isLog) note = eventNote;
    store = await (await import("./sides/floor.ts")).openFloor(leader, follower);
  },
  async openEtcd({ url }) {
    store = await (await import("./sides/etcd.ts")).openEtcd(url);
  },
  async openPostgres({ url }) {
    store = await (await import("./sides/postgres.ts")).openPostgres(url);
  },
  fillKeys: ({ keys }) =>
    inParts(keys, (part) => store.setMany(part.map((number) => [keyOf(number), newMail()]))),
  fillJobs: async ({ jobs }) =>
    inParts(jobs - (await store.unfinishedJobs()), (part) => store.addMany(part.map(newMail))),
  async load(load) {
    const { pending, ms, countMax, perSecond } = load;
    const call = operationOf(load);
    const { timesUs } = await (perSecond === undefined
      ? keepPending(pending, ms, call, countMax)
      : keepRate(perSecond, ms, call));
    return roundOf(timesUs);
  },
  async readEverySecond() {
    setInterval(() => void store.get(keyOf(0)), 1_000);
  },
  increment: () => store.increment(),
  async work({ feature }) {
    await store.work(({ sentAtMs }) => void startedAfterUs.push(nowUs() - sentAtMs * 1e3), feature);
  },
  takeStarted: async () => roundOf(startedAfterUs.splice(0)),
  unfinishedJobs: () => store.unfinishedJobs(),
  async drain({ ms, jobsMax }) {
    const enough = Promise.withResolvers<void>();
    let count = 0;
    const worker = await store.work(() => {
      if (++count === jobsMax) enough.resolve();
    });
    await Promise.race([enough.promise, sleep(ms)]);
    await worker.close();
    return { count, timesUs: [] };
  },
};

serveCalls<Calls>(async () => answers, ["join", "load", "work", "drain"]);
