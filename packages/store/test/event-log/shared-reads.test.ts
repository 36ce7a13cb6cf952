import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { inCluster } from "../cluster.ts";
import { numbers, range, withLog } from "./setup.ts";

test("an event reaches a node once for all its readers, whenever and however they have begun", {
  tags: "slow",
}, () => {
  let traffic = 0;
  const record = (_kind: string, _from: string, _to: string, bytes: Uint8Array): void => {
    traffic += bytes.length;
  };
  return inCluster(
    async (cluster) => {
      await cluster.dataNode({ founders: 1 });
      const node = await cluster.client();
      const other = await node.open(numbers());
      const open = () => node.open(defineEventLog("news", { schema: z.string() }));
      const readers = [];
      for (const round of range(0, 20)) {
        // This write gives the readers of each round another version.
        await other.append(round);
        const log = await open();
        const start = round % 2 === 0 ? "first" : "latest";
        for (const _ of range(0, 50)) {
          const events = log.read({ start });
          readers.push({ events, next: events.next() });
        }
      }
      const log = await open();
      await cluster.sleep(1_000);
      for (const letter of "abc") {
        traffic = 0;
        await log.append(letter.repeat(500));
        for (const reader of readers) {
          expect((await reader.next).value?.value).toBe(letter.repeat(500));
          reader.next = reader.events.next();
        }
        await cluster.sleep(100);
        expect(traffic).toBeLessThan(4_000);
      }
    },
    { trace: { record } },
  );
});

test("a reader that aborts at any moment, or that stops asking, holds up no other reader", () =>
  withLog({}, async (log, cluster) => {
    void log.read().next();
    for (const delayMs of range(0, 20)) {
      const abort = new AbortController();
      const aborted = log.read({ start: "latest", signal: abort.signal }).next();
      const staying = log.read({ start: "latest" }).next();
      await cluster.sleep(100);
      await Promise.all([log.append(delayMs), cluster.sleep(delayMs).then(() => abort.abort())]);
      await aborted;
      expect((await staying).value).toMatchObject({ value: delayMs });
    }
  }));

test("a reader that changes the bytes of an event does not change those of another reader", () =>
  withLog({}, async (_log, cluster, node) => {
    const log = await node.open(defineEventLog("bytes", { schema: z.instanceof(Uint8Array) }));
    const [first, second] = [log.read().next(), log.read().next()];
    await cluster.sleep(100);
    await log.append(Uint8Array.of(1, 2));
    (await first).value?.value.fill(0);
    expect((await second).value?.value).toEqual(Uint8Array.of(1, 2));
  }));

test.each(["together with", "just after"])(
  "only the reader whose events were replaced fails, if it asks %s another at the same offset",
  (moment) =>
    withLog({}, async (log, cluster, node) => {
      await log.append(1);
      const outdated = log.read();
      await outdated.next();
      await node.data.drop("events");
      await log.append(2);
      const current = log.read();
      await current.next();
      await log.append(3);
      await cluster.sleep(100);

      const next = current.next();
      if (moment === "just after") await cluster.sleep(1);
      await expect(outdated.next()).rejects.toMatchObject({ code: "DATA_LOST" });
      expect((await next).value).toMatchObject({ offset: 1, value: 3 });
    }),
);
