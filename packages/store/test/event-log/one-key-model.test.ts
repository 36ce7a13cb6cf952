// A seeded model of `discardKey()`: each event is handled or reported as discarded, and each key keeps its order.
import { seededRandom } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { lowerLimits } from "../lower-limits.ts";
import { append, range, untilDone, withLog } from "./setup.ts";

const keys = ["a", "b", "c"];
const retry = { attempts: 1_000_000, backoffMs: 500, maxBackoffMs: 500 };

it.each(range(1, 9))("a discarded key loses exactly the reported events, with seed %i", (seed) => {
  // A removal then takes several writes, between which appends and workers go on.
  lowerLimits(logLimits, { scannedEvents: 16, pageRuns: 2 });
  return withLog({}, async (log, cluster) => {
    const random = seededRandom(seed);
    const below = (end: number) => Math.floor(random.next() * end);
    const group = log.consumerGroup("g");
    const keyAt: string[] = [];
    const failing = new Set(keys);
    const handled: number[] = [];
    const discarded = new Set<number>();
    const startedTooLate: number[] = [];
    const handle = (offset: number) => {
      if (discarded.has(offset)) startedTooLate.push(offset);
      if (failing.has(keyAt[offset] ?? "")) throw new Error("the customer answered 500");
      handled.push(offset);
    };
    const work = () => log.work("g", handle, { retry, concurrency: 3 });
    const appendSome = () => {
      const offsets = range(keyAt.length, keyAt.length + 1 + below(120));
      keyAt.push(...offsets.map(() => keys[below(keys.length)] ?? ""));
      return append(log, offsets, (offset) => keyAt[offset] ?? "");
    };

    let worker: ReturnType<typeof work> | undefined = work();
    await cluster.sleep(500);
    for (let step = 0; step < 40; step++) {
      const key = keys[below(keys.length)] ?? "";
      const choice = below(6);
      if (choice < 2) await appendSome();
      else if (choice === 2) {
        if (!failing.delete(key)) failing.add(key);
      } else if (choice === 3) {
        await worker?.close();
        worker = worker === undefined ? work() : undefined;
      } else {
        const end = keyAt.length;
        const [offsets] = await Promise.all([group.discardKey(key), appendSome()]);
        // The notice that aborts a run takes a moment to reach its worker.
        await cluster.sleep(100);
        expect(offsets.filter((at) => keyAt[at] !== key || discarded.has(at))).toEqual([]);
        for (const offset of offsets) discarded.add(offset);
        const isLeft = (at: number) =>
          keyAt[at] === key && !discarded.has(at) && !handled.includes(at);
        expect(range(0, end).filter(isLeft)).toEqual([]);
      }
      await cluster.sleep(below(300));
      if (worker !== undefined) continue;
      const open = keyAt.length - new Set([...handled, ...discarded]).size;
      expect((await group.status())?.lag).toBe(open);
    }

    failing.clear();
    worker ??= work();
    await untilDone(log, cluster);
    expect(discarded.size).toBeGreaterThan(0);
    expect(startedTooLate).toEqual([]);
    expect(new Set([...handled, ...discarded]).size).toBe(keyAt.length);
    for (const key of keys) {
      const ofKey = handled.filter((offset) => keyAt[offset] === key);
      expect(ofKey).toEqual([...new Set(ofKey)].sort((a, b) => a - b));
    }
  });
});
