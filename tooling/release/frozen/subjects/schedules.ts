import assert from "node:assert/strict";
import { defineQueue } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { all, hourMs, type Place, type Subject, shortLeaseMs, until } from "../subject.ts";

const everySecond = { everyMs: 1_000 };

function open({ client, part }: Place) {
  return client.open(defineQueue(`${part}.scheduled`, { schema: z.string() }));
}

/** The schedules of the queue and of the function, without the times of their runs. */
async function observe(place: Place): Promise<unknown> {
  const { client, part } = place;
  const ofQueue = await all((await open(place)).schedules());
  const ofFunction = (await all(client.schedule.list())).filter(
    ({ name }) => name === `${part}.sweep`,
  );
  return [...ofQueue, ...ofFunction].map(({ lastAt: _last, nextAt: _next, ...terms }) => terms);
}

/** Takes part in the schedule of the function until the signal aborts, and returns the time of its first run. */
function firstRun({ client, part }: Place, signal?: AbortSignal): Promise<Date> {
  return new Promise((resolve, reject) => {
    const options = { leaseMs: shortLeaseMs, signal };
    client
      .schedule(`${part}.sweep`, everySecond, (run) => resolve(run.scheduledAt), options)
      .catch(reject);
  });
}

export const schedules: Subject<{ readonly seen: unknown; readonly sweptAtMs: number }> = {
  async write(place) {
    const queue = await open(place);
    await queue.schedule("hourly", { everyMs: hourMs }, "an hour has passed");
    await queue.schedule("leap", "0 3 29 2 *", "a leap day", { timeZone: "Europe/Berlin" });
    const sweptAtMs = Number(await firstRun(place));
    return { seen: await observe(place), sweptAtMs };
  },

  async check(place, { seen }) {
    assertAsWritten(await observe(place), seen);
  },

  async resume(place, { sweptAtMs }) {
    const values = new Set<string>();
    await using _worker = (await open(place)).work((value) => void values.add(value));
    await until("the job of a missed time", () => values.has("an hour has passed"));
    const stop = new AbortController();
    const sweptAt = await firstRun(place, stop.signal).finally(() => stop.abort());
    assert.ok(Number(sweptAt) > sweptAtMs);
  },
};
