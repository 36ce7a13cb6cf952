import { setTimeout as sleep } from "node:timers/promises";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, endless, type JobSide, type Load, type Mail } from "./calls.ts";
import { openSide } from "./open-side.ts";

let side: JobSide | undefined;
const endlessRun = Promise.withResolvers<null>();

function opened(): JobSide {
  if (side === undefined) throw new Error("the queue is not open");
  return side;
}

async function run({ number }: Mail): Promise<void> {
  if (number !== endless) return;
  endlessRun.resolve(null);
  await new Promise(() => {});
}

const answers: Answers<Calls> = {
  startDataNode: async (place) => (await import("./sides/ours.ts")).startDataNode(place),
  open: async (place) => {
    side = await openSide(place);
    return null;
  },
  work: async ({ concurrency }) => {
    await opened().work(run, concurrency);
    return null;
  },
  load: ({ pending, ms, keys }) => load(opened(), pending, ms, keys),
  backlog: ({ jobs, keys }) => runBacklog(opened(), jobs, keys),
  cpuUs: async () => cpuUs(),
  fill: async ({ jobs }) => {
    await opened().addMany(mailsOf(jobs));
    return null;
  },
  addEndless: async () => {
    await opened().add({ to: "customer 0000001", number: endless });
    return null;
  },
  runsEndless: () => endlessRun.promise,
};

const lookEveryMs = 5;

async function load(queue: JobSide, pending: number, ms: number, keys?: number): Promise<Load> {
  const begin = performance.now();
  const { timesUs } = await keepPending(pending, ms, (number) =>
    queue.add({ to: "customer 0000001", number }, keys),
  );
  while ((await queue.left()) > 0) await sleep(lookEveryMs);
  return { jobs: timesUs.length, tookMs: performance.now() - begin };
}

async function runBacklog(queue: JobSide, jobs: number, keys: number): Promise<Load> {
  const begin = performance.now();
  await queue.setPaused(true);
  await queue.addMany(mailsOf(jobs), keys);
  await queue.setPaused(false);
  while ((await queue.left()) > 0) await sleep(lookEveryMs);
  return { jobs, tookMs: performance.now() - begin };
}

function mailsOf(count: number): Mail[] {
  return Array.from({ length: count }, (_, number) => ({ to: "customer 0000001", number }));
}

serveCalls<Calls>(async () => answers, ["backlog", "load", "startDataNode", "work"]);
