import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import type { Answers } from "../processes/calls.ts";
import { nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls, Place } from "./calls.ts";

/** Adds a job in an open transaction. Its value is its number. */
type AddJob = (client: pg.PoolClient, number: number) => Promise<unknown>;

const connections = 16;
/** With these options, graphile-worker fetches and completes jobs in batches, as we always do. */
const batching = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
let opened: { readonly pool: pg.Pool; readonly add: AddJob } | undefined;
/** When each job has started, by its number. */
let startsUs: number[] = [];
let starts = 0;

function handle(number: number): void {
  startsUs[number] = nowUs();
  starts++;
}

async function openOurs(place: Place, pool: pg.Pool): Promise<AddJob> {
  const { createOutbox } = await import("@mosaik/adapters/postgres");
  const { defineQueue } = await import("mosaik");
  const { z } = await import("zod");
  const { joinNetwork } = await import("../data/network.ts");
  const Mails = defineQueue("mails", { schema: z.number() });
  const node = await joinNetwork(place);
  const outbox = createOutbox(node);
  await outbox.createTable(pool);
  if (place.concurrency > 0) {
    outbox.relay(pool);
    (await node.open(Mails)).work(handle, { concurrency: place.concurrency });
  }
  return (client, number) => outbox.add(client, Mails, number);
}

async function openGraphile({ side, url, concurrency }: Place): Promise<AddJob> {
  if (concurrency > 0) {
    const { Logger, run } = await import("graphile-worker");
    await run({
      connectionString: url,
      concurrency,
      maxPoolSize: concurrency + 1, // one connection listens
      preset: { worker: side === "batching" ? batching : {} },
      noHandleSignals: true,
      logger: new Logger(() => () => {}), // it would print a line for each job
      taskList: { mail: (number) => handle(Number(number)) },
    });
  }
  return (client, number) =>
    client.query("SELECT graphile_worker.add_job('mail', $1::json)", [`${number}`]);
}

const answers: Answers<Calls> = {
  startDataNode: async (place) => (await import("../data/network.ts")).startDataNode(place),
  open: async (place) => {
    const pool = new pg.Pool({ connectionString: place.url, max: connections });
    const add = await (place.side === "ours" ? openOurs(place, pool) : openGraphile(place));
    opened = { pool, add };
    return null;
  },
  commit: async ({ jobs, pending, pauseMs }) => {
    if (opened === undefined) throw new Error("the side is not open");
    const { pool, add } = opened;
    const commitsUs: number[] = [];
    let next = 0;
    const loop = async (): Promise<void> => {
      const client = await pool.connect();
      while (next < jobs) {
        const number = next++;
        await client.query("BEGIN");
        await add(client, number);
        commitsUs[number] = nowUs();
        await client.query("COMMIT");
        if (pauseMs > 0) await sleep(pauseMs);
      }
      client.release();
    };
    await Promise.all(Array.from({ length: pending }, loop));
    return commitsUs;
  },
  started: async ({ jobs }) => {
    while (starts < jobs) await sleep(5);
    if (starts > jobs || Object.keys(startsUs).length < jobs) throw new Error("a job ran twice");
    const all = startsUs;
    [startsUs, starts] = [[], 0];
    return all;
  },
};

serveCalls<Calls>(async () => answers, ["commit", "started", "startDataNode", "open"]);
