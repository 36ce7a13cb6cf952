// Workers that are in the middle of a job. The lease of one ends during the test, and the other keeps its lease.
import assert from "node:assert/strict";
import { once } from "node:events";
import { defineQueue, type JobRun, type Queue } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { longLeaseMs, type Place, type Subject, shortLeaseMs } from "../subject.ts";

async function open({ client, part }: Place) {
  const schema = z.string();
  return {
    abandoned: await client.open(defineQueue(`${part}.abandoned`, { schema })),
    held: await client.open(defineQueue(`${part}.held`, { schema })),
  };
}

/** Starts a job that never ends. */
async function startJob(queue: Queue<string>, leaseMs: number): Promise<JobRun> {
  const started = Promise.withResolvers<JobRun>();
  await queue.add("the work", { id: "running" });
  queue.work(
    (_, run) => {
      started.resolve(run);
      return once(run.signal, "abort");
    },
    { leaseMs, concurrency: 3 },
  );
  return started.promise;
}

async function observe(place: Place): Promise<unknown> {
  const { held } = await open(place);
  return { workers: await held.workers(), job: await held.get("running") };
}

interface Facts {
  readonly seen: unknown;
  readonly idempotencyKey: string;
  readonly token: number;
}

export const workers: Subject<Facts> = {
  async write(place) {
    const { abandoned, held } = await open(place);
    await startJob(held, longLeaseMs);
    const { idempotencyKey, token } = await startJob(abandoned, shortLeaseMs);
    return { seen: await observe(place), idempotencyKey, token };
  },

  async check(place, { seen }) {
    if (!place.isRestored) assertAsWritten(await observe(place), seen);
  },

  async resume(place, facts) {
    const { abandoned } = await open(place);
    await using _worker = abandoned.work((value, { idempotencyKey, token }) => ({
      value,
      idempotencyKey,
      hasHigherToken: token > facts.token,
    }));
    assert.deepEqual(await abandoned.waitFor("running"), {
      value: "the work",
      idempotencyKey: facts.idempotencyKey,
      hasHigherToken: true,
    });
  },
};
