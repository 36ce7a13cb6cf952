import assert from "node:assert/strict";
import { defineEventLog, PermanentError } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { range, Sample, sample } from "../samples.ts";
import { all, decadesMs, type Place, type Subject, until } from "../subject.ts";

async function open({ client, part }: Place) {
  const options = { schema: Sample, duplicateWindowMs: decadesMs, space: "events" };
  const log = await client.open(defineEventLog(`${part}.events`, options));
  const trimmed = await client.open(defineEventLog(`${part}.trimmed`, { schema: z.string() }));
  return { log, billing: log.consumerGroup("billing"), trimmed };
}

async function observe(place: Place): Promise<unknown> {
  const { log, billing, trimmed } = await open(place);
  return {
    status: await log.status(),
    events: await all(log.read({ start: "first", follow: false })),
    deadLetters: await all(billing.deadLetters()),
    trimmedStatus: await trimmed.status(),
    trimmedEvents: await all(trimmed.read({ start: "first", follow: false })),
  };
}

interface Facts {
  readonly seen: unknown;
  /** A position that a reader has stored. */
  readonly position: { readonly offset: number; readonly version: number };
}

export const eventLogs: Subject<Facts> = {
  async write(place) {
    const { log, billing, trimmed } = await open(place);
    await log.appendMany(
      range(0, 20).map((n) => ({ value: sample(n), id: `id-${n}`, key: `key-${n % 2}` })),
    );
    const worker = log.work("billing", (_, run) => {
      if (run.offset === 5) throw new PermanentError("no invoice");
    });
    await until("the consumer group", async () => {
      const status = await billing.status();
      return status?.nextOffset === 20 && status.lag === 0 && status.deadLetters === 1;
    });
    await worker.close();
    for (const n of range(20, 23)) await log.append(sample(n));

    for (const letter of "abcd") await trimmed.append(letter.repeat(50_000));
    await trimmed.configure({ retain: { bytes: 80_000 } });
    await until("the retention", async () => (await trimmed.status()).firstOffset > 0);

    const tenth = (await all(log.read({ start: "first", follow: false })))[9];
    assert.ok(tenth);
    return {
      seen: await observe(place),
      position: { offset: tenth.offset, version: tenth.version },
    };
  },

  async check(place, { seen, position }) {
    assertAsWritten(await observe(place), seen);
    const { log } = await open(place);
    const rest = await all(log.read({ start: { after: position }, follow: false }));
    assert.deepEqual(
      rest.map(({ value }) => value),
      range(10, 23).map(sample),
    );
  },

  async resume(place) {
    const { log, billing } = await open(place);
    const duplicate = await log.append(sample(3), { id: "id-3" });
    assert.deepEqual([duplicate.offset, duplicate.isNew], [3, false]);
    assert.equal((await log.append(sample(23))).offset, 23);

    const handled: [number, Sample][] = [];
    await using _worker = log.work("billing", (value, run) => {
      handled.push([run.offset, value]);
    });
    await until("the rest of the log", () => handled.length >= 4);
    await billing.retry([5]);
    await until("the dead letter", () => handled.length >= 5);
    assert.deepEqual(
      handled,
      [20, 21, 22, 23, 5].map((n) => [n, sample(n)]),
    );
  },
};
