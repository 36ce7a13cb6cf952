// The converters are processes of their own. The test runs the source and the ledger, so it can hold up the backlog.
import { join } from "node:path";
import { createNode } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { killExamples, startExample } from "../start-example.ts";
import { startLedger, startSource } from "./stages.ts";

const backlog = 2_000;
const bookedBeforeStop = 200;
const ids = Array.from({ length: bookedBeforeStop + backlog }, (_, id) => id);
const accountOf = (id: number) => `account-${id % 100}`;
const byAccount = (some: Iterable<number>) => Object.groupBy(some, accountOf);

/** Stops the only converter while the ledger is busy, and starts another. Returns the ids as they were booked. */
async function replaceConverter(
  stop: (converter: ReturnType<typeof startExample>) => Promise<unknown>,
) {
  const options = { network: "bank", listen: ["127.0.0.1:0"], mdns: false };
  const source = await createNode(options);
  const ledger = await createNode({ ...options, seeds: [source.invite()] });
  onTestFinished(async () => {
    killExamples();
    await Promise.all([source, ledger].map((node) => node.close({ timeoutMs: 1_000 })));
  });
  const startProcess = () =>
    startExample(join(import.meta.dirname, "converter.ts"), [], {
      MOSAIK_SEED: source.invite(),
      MOSAIK_LISTEN: "127.0.0.1:0",
    });

  const booked: number[] = [];
  const busy = Promise.withResolvers<void>();
  const stopping = Promise.withResolvers<void>();
  startLedger(ledger, {
    async book(entries) {
      if (booked.length >= bookedBeforeStop) {
        busy.resolve();
        await stopping.promise;
      }
      for (const { id } of entries) booked.push(id);
    },
    reject: () => expect.unreachable(),
  });
  const payments = startSource(source);
  const paymentOf = (id: number) => ({ id, version: 1, account: accountOf(id), dollarCents: 100 });
  await payments.sendMany(ids.map(paymentOf), { until: "queued" });

  const converter = startProcess();
  await busy.promise;
  await stop(converter);
  stopping.resolve();
  const exitCode = await converter.ended;
  expect(booked.length, "the backlog is left to the next converter").toBeLessThan(ids.length);

  startProcess();
  await payments.flush();
  return { booked, exitCode };
}

test("SIGTERM of a middle stage neither loses nor repeats an item of a backlog of 2,000", {
  timeout: 120_000,
}, async () => {
  const { booked, exitCode } = await replaceConverter((converter) => {
    converter.terminate();
    return converter.said(/finishing/);
  });
  expect(exitCode).toBe(0);
  expect(booked).toHaveLength(ids.length);
  expect(byAccount(booked)).toEqual(byAccount(ids));
});

test("SIGKILL of a middle stage loses no item of a backlog of 2,000", {
  timeout: 120_000,
}, async () => {
  const { booked } = await replaceConverter((converter) => {
    converter.kill();
    return converter.ended;
  });
  const firstDeliveries = new Set(booked);
  expect(firstDeliveries.size).toBe(ids.length);
  expect(byAccount(firstDeliveries)).toEqual(byAccount(ids));
});
