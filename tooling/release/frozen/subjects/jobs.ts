import assert from "node:assert/strict";
import { defineQueue, PermanentError } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { Sample, sample } from "../samples.ts";
import { decadesMs, type Place, type Subject, until } from "../subject.ts";

/** The options of a queue that forgets nothing while the test looks. */
export const keptForDecades = {
  retain: { forMs: decadesMs },
  retainFailed: { forMs: decadesMs },
  duplicateWindowMs: decadesMs,
} as const;

const ids = ["completed", "failed", "retrying", "first", "second", "urgent", "delayed"];
const sampleOf = (id: string): Sample => sample(ids.indexOf(id));

function open({ client, part }: Place) {
  const options = { schema: Sample, result: z.bigint(), ...keptForDecades };
  return client.open(defineQueue(`${part}.jobs`, options));
}

/** Everything that the queue says about itself and its jobs, except what depends on the time. */
async function observe(place: Place): Promise<unknown> {
  const queue = await open(place);
  const { counts, mode, totals } = await queue.status();
  const jobs = ids.map(async (id) => ({
    job: await queue.get(id),
    attempts: await queue.attempts(id),
    log: await queue.logs(id),
  }));
  return { counts, mode, totals, failures: await queue.failures(), jobs: await Promise.all(jobs) };
}

interface Facts {
  readonly seen: unknown;
  readonly idempotencyKeys: Readonly<Record<string, string>>;
}

export const jobs: Subject<Facts> = {
  async write(place) {
    const queue = await open(place);
    const idempotencyKeys: Record<string, string> = {};
    const worker = queue.work((value, run) => {
      idempotencyKeys[run.id] = run.idempotencyKey;
      run.log("a line of", run.id);
      run.progress({ percent: 50 });
      if (run.id === "failed") throw new PermanentError("the address is gone");
      if (run.id === "retrying") throw new Error("try again");
      return value.big;
    });
    const retry = { attempts: 3, backoffMs: decadesMs, maxBackoffMs: decadesMs };
    await queue.add(sampleOf("completed"), { id: "completed" });
    await queue.add(sampleOf("failed"), { id: "failed" });
    await queue.add(sampleOf("retrying"), { id: "retrying", retry });
    await until("the first attempts", async () => {
      const { completed, failed, delayed } = await queue.counts();
      return completed === 1 && failed === 1 && delayed === 1;
    });
    await worker.close();
    await queue.pause();
    await queue.add(sampleOf("first"), { id: "first", key: "ann" });
    await queue.add(sampleOf("second"), { id: "second", key: "ann" });
    await queue.add(sampleOf("urgent"), { id: "urgent", priority: 9, unique: "alarm" });
    await queue.add(sampleOf("delayed"), { id: "delayed", delayMs: decadesMs });
    return { seen: await observe(place), idempotencyKeys };
  },

  async check(place, { seen }) {
    assertAsWritten(await observe(place), seen);
  },

  async resume(place, facts) {
    const queue = await open(place);
    assert.equal((await queue.add(sampleOf("completed"), { id: "completed" })).isNew, false);
    assert.equal((await queue.add(sampleOf("urgent"), { unique: "alarm" })).isNew, false);

    const started: string[] = [];
    const idempotencyKeys = new Map<string, string>();
    await using _worker = queue.work((value, run) => {
      started.push(run.id);
      idempotencyKeys.set(run.id, run.idempotencyKey);
      return value.big;
    });
    assert.equal(await queue.resume(), true);
    await queue.waitFor("second");
    assert.deepEqual(started, ["urgent", "first", "second"]);
    assert.equal(await queue.promote("delayed"), true);
    assert.equal(await queue.promote("retrying"), true);
    assert.equal(await queue.retry("failed"), true);
    for (const id of ids) assert.equal(await queue.waitFor(id), sampleOf(id).big);
    assert.deepEqual(started.slice(3).sort(), ["delayed", "failed", "retrying"]);
    assert.equal((await queue.get("retrying"))?.attempt, 2);
    for (const id of ["failed", "retrying"])
      assert.equal(idempotencyKeys.get(id), facts.idempotencyKeys[id]);
  },
};
