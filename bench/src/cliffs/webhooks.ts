// The event log whose consumer group has failing keys, and one healthy key.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { defineEventLog, type Node } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import type { Calls } from "./calls.ts";
import { inLanes, range } from "./loads.ts";

const Hooks = defineEventLog("hooks", { schema: z.object({ n: z.number(), body: z.string() }) });
const groupName = "deliver";
const healthyKey = "healthy";
/** The events of one append. */
const partSize = 100;
/** A group that takes no event for this long has stopped, in milliseconds. */
const stoppedMs = 20_000;

/** The calls that need the log. */
export type WebhookAnswers = Pick<Answers<Calls>, "pileUp" | "deliver">;

/** Starts the worker of the group, which retries as it does by default. */
export async function startWebhooks(node: Node): Promise<WebhookAnswers> {
  const log = await node.open(Hooks);
  const group = log.consumerGroup(groupName);
  const body = randomBytes(750).toString("base64");
  const counts = { appended: 0, handled: 0, failures: 0 };
  /** What waits for the handler, by the number of the healthy event. */
  const waiters = new Map<number, () => void>();
  log.work(
    groupName,
    ({ n }, { key }) => {
      if (key !== healthyKey) {
        counts.failures++;
        throw new Error("the endpoint is down");
      }
      assert.equal(n, counts.handled++);
      waiters.get(n)?.();
      waiters.delete(n);
    },
    { concurrency: 16 },
  );

  /** Waits until the group has passed so many events of failing keys, and returns the bytes that it stores. */
  async function bytesWithPending(events: number): Promise<number> {
    for (let [most, sinceMs] = [0, performance.now()]; ; await sleep(50)) {
      const [collections, status] = await Promise.all([node.data.list(), group.status()]);
      const { pending = 0, running = 0 } = status ?? {};
      const stored = collections.find(({ name }) => name.endsWith(`#${groupName}`));
      // A running event has a further copy, on its way to the worker.
      if (stored !== undefined && pending === events) return stored.bytes;
      if (pending > most || pending + running === events)
        [most, sinceMs] = [pending, performance.now()];
      assert(performance.now() - sinceMs < stoppedMs, `the group has stopped at ${most} events`);
    }
  }

  let piledUp = 0;
  return {
    async pileUp({ keys, eventsPerKey }) {
      const count = keys * eventsPerKey;
      await inLanes(Math.ceil(count / partSize), 8, (part) => {
        const numbers = range(partSize).map((at) => part * partSize + at);
        return log.appendMany(
          numbers
            .filter((n) => n < count)
            .map((n) => ({ value: { n, body }, key: `customer-${n % keys}` })),
        );
      });
      piledUp += count;
      return bytesWithPending(piledUp);
    },
    async deliver(count) {
      const [beganMs, failuresBefore] = [performance.now(), counts.failures];
      await inLanes(count / partSize, 10, async () => {
        const events = range(partSize).map(() => ({
          value: { n: counts.appended++, body },
          key: healthyKey,
        }));
        const handled = new Promise<void>((resolve) => waiters.set(counts.appended - 1, resolve));
        await Promise.all([log.appendMany(events), handled]);
      });
      const seconds = (performance.now() - beganMs) / 1e3;
      return { seconds, failures: counts.failures - failuresBefore };
    },
  };
}
