import { setTimeout as sleep } from "node:timers/promises";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, endless, type JobSide, type Load, type Mail } from "./calls.ts";
import { openSide } from "./open-side.ts";

let side: JobSide | undefined;
let ran = 0;
const endlessRun = Promise.withResolvers<null>();

function opened(): JobSide {
  if (side === undefined) throw new Error("the queue is not open");
  return side;
}

async function run({ number }: Mail): Promise<void> {
  ran++;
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
  load: ({ pending, ms }) => load(opened(), pending, ms),
  fill: async ({ jobs }) => {
    await opened().addMany(
      Array.from({ length: jobs }, (_, number) => ({ to: "customer 0000001", number })),
    );
    return null;
  },
  ran: async () => {
    const count = ran;
    ran = 0;
    return count;
  },
  addEndless: async () => {
    await opened().add({ to: "customer 0000001", number: endless });
    return null;
  },
  runsEndless: () => endlessRun.promise,
};

const lookEveryMs = 5;

async function load(queue: JobSide, pending: number, ms: number): Promise<Load> {
  const begin = performance.now();
  const { timesUs } = await keepPending(pending, ms, (number) =>
    queue.add({ to: "customer 0000001", number }),
  );
  while ((await queue.left()) > 0) await sleep(lookEveryMs);
  return { jobs: timesUs.length, tookMs: performance.now() - begin };
}

serveCalls<Calls>(async () => answers, ["load", "startDataNode", "work"]);
