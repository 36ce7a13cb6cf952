import { EventEmitter, on } from "node:events";
import { readFile } from "node:fs/promises";
import { setTimeout as realSleep } from "node:timers/promises";
import { createLogger } from "@mosaik/primitives";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import {
  defineFunction,
  defineMap,
  defineQueue,
  defineSignal,
  defineStream,
  itemsOf,
  type Node,
} from "../../src/index.ts";
import { createTestNode } from "../../src/testing.ts";
import { zones } from "../../src/zones/index.ts";

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const start = Date.UTC(2026, 0, 1);
const Counts = defineMap("counts", { schema: z.number() });
const Reports = defineQueue("reports", { schema: z.string(), retry: { attempts: 6 } });
const Quick = defineQueue("quick", { schema: z.string(), retry: { attempts: 1 }, timeoutMs: 500 });
const Double = defineFunction("double", { input: z.number(), output: z.number() });
const Numbers = defineStream("numbers", { schema: z.number() });

/** Collects what the test is told. */
function explanations(): string[] {
  const lines: string[] = [];
  const spy = vi.spyOn(console, "warn").mockImplementation((line) => void lines.push(line));
  onTestFinished(() => spy.mockRestore());
  return lines;
}

describe("time", () => {
  test("begins at the given date, and stands still during calls and real waits", async () => {
    await using node = await createTestNode({ now: new Date("2031-05-06T07:08:09Z") });
    const counts = await node.open(Counts);
    await counts.set("a", 1, { ttlMs: 1 });
    await realSleep(10);
    expect(await counts.get("a")).toBe(1);
    expect(new Date(node.now()).toISOString()).toBe("2031-05-06T07:08:09.000Z");
  });

  test("advances through a workflow that sleeps for 30 days, and waits for the real work beside a wait", {
    tags: "slow",
  }, async () => {
    const told = explanations();
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work(
      async (_, run) => {
        const month = run.sleep("month", 30 * day);
        await realSleep(10);
        const first = await run.step("first", () => realSleep(10, node.now()));
        await month;
        return [first, await run.step("last", () => node.now())].map((at) =>
          Math.floor((at - start) / minute),
        );
      },
      { steps: ["month", "first", "last"] },
    );
    expect(await reports.waitFor(await reports.add("sales"))).toEqual([0, 30 * 24 * 60]);
    expect(told).toEqual([]);
  });

  test("a wait for a signal beside a sleep fails its job, however many steps came before", async () => {
    const Add = defineSignal("add", { schema: z.string() });
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work(
      async (_, run) => {
        for (const name of ["a", "b"]) await run.step(name, () => {});
        await run.sleep("pause", minute);
        await Promise.race([run.waitForSignal(Add), run.sleep("limit", minute)]);
      },
      { steps: ["*"] },
    );
    await expect(reports.waitFor(await reports.add("sales"))).rejects.toMatchObject({
      code: "JOB_FAILED",
      message: expect.stringContaining("run.race()"),
    });
  });

  test("a signal that comes during a sleep is kept for the next race, as in production", async () => {
    const Add = defineSignal("add", { schema: z.string() });
    const Done = defineSignal("done", { schema: z.string() });
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work(
      async (_, run) => {
        for (let round = 0; ; round++) {
          const { winner } = await run.race(`race ${round}`, { add: Add, done: Done });
          if (winner === "done") return round;
          await run.sleep(`pause ${round}`, minute);
        }
      },
      { steps: ["race *", "pause *"] },
    );
    const job = await reports.add("sales");
    await node.advance(0);
    await reports.signal(job.id, Add, "row");
    await node.advance(0);
    await reports.signal(job.id, Done, "now");
    await node.advance(2 * minute);
    expect(await reports.get(job.id)).toMatchObject({ state: "completed", result: 1 });
  });

  test("advances through a sleep of the test, but not through one of a handler or an endless one", async () => {
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work((_, { signal }) => node.sleep(2 * day, signal));
    await reports.add("sales");
    void node.sleep(Infinity).then(() => {});
    await node.sleep(day);
    await realSleep(10);
    expect(node.now()).toBe(start + day);
  });

  test.each([1_000, minute, 30 * day])("a TTL of %d ms ends exactly", async (ttlMs) => {
    await using node = await createTestNode();
    const counts = await node.open(Counts);
    await counts.set("a", 1, { ttlMs });
    await node.advance(ttlMs - 1);
    expect(await counts.get("a")).toBe(1);
    await node.advance(1);
    expect(await counts.get("a")).toBeUndefined();
    expect(node.now()).toBe(start + ttlMs);
  });

  test("waitFor() advances through a delay and five retries", async () => {
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work((_, { attempt }) => {
      if (attempt <= 5) throw new Error("not yet");
      return attempt;
    });
    expect(await reports.waitFor(await reports.add("a", { delayMs: 30 * day }))).toBe(6);
    expect(node.now() - start - 30 * day).toBeGreaterThan(24_000);
    expect(node.now() - start - 30 * day).toBeLessThanOrEqual(31_000);
  });

  test("a promise that is not awaited does not advance time", async () => {
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work(() => "done");
    const result = reports.waitFor(await reports.add("a", { delayMs: day })).catch(String);
    await realSleep(10);
    expect(node.now()).toBe(start);
    expect(await result).toBe("done");
  });

  test("ten days run each schedule on time, keep all leases and warn of nothing", {
    tags: "slow",
  }, async () => {
    const warnings: string[] = [];
    const log = createLogger((level, _, message) => {
      if (level === "warn" || level === "error") warnings.push(message);
    });
    let timers = 0;
    const counter = {
      dependencies: [],
      create: ({ clock }: import("@mosaik/transport").ServiceContext) => {
        const beat = (): void => {
          clock.after(1_000, () => {
            timers++;
            beat();
          });
        };
        beat();
        return { close: async () => {} };
      },
    };
    await using node = await createTestNode({ log, services: { counter } });
    const reports = await node.open(Reports);
    const [jobs, runs]: [number[], number[]] = [[], []];
    reports.work(() => void jobs.push(node.now()));
    await reports.schedule("daily", "0 3 * * *", "a");
    void node.schedule("nightly", "0 4 * * *", () => runs.push(node.now()));
    await using lock = await node.lock("held");
    await node.advance(10 * day);
    const daily = (atMs: number) => Array.from({ length: 10 }, (_, n) => start + n * day + atMs);
    expect(jobs).toEqual(daily(3 * hour));
    expect(runs).toEqual(daily(4 * hour));
    expect(lock.lease.isHeld).toBe(true);
    expect(warnings).toEqual([]);
    expect(timers).toBeLessThan(200); // of 864,000 seconds
  });

  test("skipped time counts for sleeps and timeouts", async () => {
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work((name, { signal }) => node.sleep(name === "slow" ? hour : Infinity, signal));
    await reports.waitFor(await reports.add("slow"));
    expect(node.now()).toBe(start + hour);
    const job = await reports.add("stuck", { timeoutMs: day, retry: { attempts: 1 } });
    await expect(reports.waitFor(job)).rejects.toThrow("timeoutMs");
    expect(node.now()).toBe(start + hour + day);
  });

  test("no skip passes over the pause of a stream's failed item", async () => {
    await using node = await createTestNode();
    const times: number[] = [];
    const handler = (): void => {
      if (times.push(node.now()) < 2) throw new Error("not yet");
    };
    node.streams.work(Numbers, "workers", handler);
    await node.streams.produce(Numbers).send(1);
    await node.advance(day);
    expect(times).toHaveLength(2);
    expect(times[1]).toBeGreaterThanOrEqual(start + 1_000);
    expect(times[1]).toBeLessThan(start + 2_000);
  });

  test("advanceUntil() takes a promise or a condition, and gives up after withinMs", async () => {
    await using node = await createTestNode();
    const times: Date[] = [];
    const first = new Promise<Date>((resolve) => {
      void node.schedule("monthly", "0 0 2 * *", ({ scheduledAt }) => {
        times.push(scheduledAt);
        resolve(scheduledAt);
      });
    });
    expect(await node.advanceUntil(first)).toEqual(new Date("2026-01-02"));
    await node.advanceUntil(() => times.length === 2);
    expect(node.now()).toBe(Date.UTC(2026, 1, 2));
    await expect(node.advanceUntil(() => false, { withinMs: 3 * day })).rejects.toThrow(
      "the condition did not become true within 3 days of virtual time (seed 1)",
    );
    await expect(node.advanceUntil((async () => true) as never)).rejects.toThrow("synchronous");
  });

  test("the fake timers of the runner stop nothing", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "setImmediate", "queueMicrotask"] });
    onTestFinished(() => void vi.useRealTimers());
    await using node = await createTestNode();
    const reports = await node.open(Reports);
    reports.work(() => "done");
    expect(await reports.waitFor(await reports.add("a", { delayMs: day }))).toBe("done");
  });
});

describe("handlers that do real work", () => {
  const realWork = async (): Promise<void> => {
    await realSleep(10);
    await readFile(import.meta.filename);
    await import("node:zlib");
  };

  test("are not timed out, and advance() waits for them", { tags: "slow" }, async () => {
    await using node = await createTestNode();
    const [quick, counts] = [await node.open(Quick), await node.open(Counts)];
    quick.work(async (name, run) => {
      await realWork();
      await run.transaction(async (tx) => {
        await realWork();
        await tx.open(Counts).set(name, 1);
      });
      await realWork();
    });
    await quick.waitFor(await quick.add("a"));
    const { id } = await quick.add("b", { delayMs: hour });
    await node.advance(hour);
    expect(await quick.get(id)).toMatchObject({ state: "completed" });
    expect(await counts.get("b")).toBe(1);
  });

  test("answer calls, also with several items", { tags: "slow" }, async () => {
    await using node = await createTestNode();
    const Count = defineFunction("count", { input: z.number(), output: itemsOf(z.number()) });
    node.functions.serve(Double, (n) => realWork().then(() => 2 * n));
    node.functions.serve(Count, async function* (to) {
      for (let n = 1; n <= to; n++) yield await realWork().then(() => n);
    });
    expect(await node.functions.call(Double, 2, { timeoutMs: 100 })).toBe(4);
    const items: number[] = [];
    for await (const n of await node.functions.call(Count, 2, { timeoutMs: 100 })) items.push(n);
    expect(items).toEqual([1, 2]);
  });

  test("keep time waiting for the real work of a subscription, but not for its next event", {
    tags: "slow",
  }, async () => {
    await using node = await createTestNode({ patienceMs: hour });
    const Follow = defineFunction("follow", { output: itemsOf(z.number()), subscription: true });
    const match = new EventEmitter();
    node.functions.serve(Follow, async function* (_, { signal }) {
      for await (const [move] of on(match, "move", { signal }))
        yield await realWork().then(() => move);
    });
    const moves = (await node.functions.call(Follow))[Symbol.asyncIterator]();
    for (const move of [1, 2, 3]) {
      await node.advance(100);
      const sentAt = node.now();
      match.emit("move", move);
      expect((await moves.next()).value).toBe(move);
      expect(node.now() - sentAt).toBeLessThan(100);
    }
  });

  test("keep time waiting beyond patienceMs while a real timer runs", {
    tags: "slow",
  }, async () => {
    explanations();
    await using node = await createTestNode({ patienceMs: 20 });
    const quick = await node.open(Quick);
    quick.work(() => realSleep(60, "done"));
    expect(await quick.waitFor(await quick.add("a", { timeoutMs: minute }))).toBe("done");
  });

  test("reach a timeout that they would also reach in production", { tags: "slow" }, async () => {
    explanations();
    await using node = await createTestNode({ patienceMs: 20 });
    const quick = await node.open(Quick);
    quick.work((_, { signal }) => realSleep(hour, "done", { signal }));
    const job = await quick.add("a", { timeoutMs: 20 });
    await expect(quick.waitFor(job)).rejects.toThrow("timeoutMs");
  });

  test("the holder of a lock is waited for too", async () => {
    await using node = await createTestNode();
    const withLock = async (app: Node): Promise<number> => {
      await using lock = await app.lock("one");
      await realWork();
      return lock.token;
    };
    expect(new Set(await Promise.all([withLock(node), withLock(node)])).size).toBe(2);
  });
});

describe("explanations", () => {
  test("a handler that hangs is reported once, and then times out", { tags: "slow" }, async () => {
    const lines = explanations();
    await using node = await createTestNode({ patienceMs: 20 });
    const quick = await node.open(Quick);
    quick.work(() => new Promise(() => {}), { concurrency: 2 });
    const job = await quick.add("a", { retry: { attempts: 2 } });
    await expect(quick.waitFor(job)).rejects.toThrow("timeoutMs");
    expect(lines.filter((line) => line.includes("no sign of work"))).toEqual([
      expect.stringContaining("the callback of node.open(quick).work() on node"),
    ]);
  });

  test("a test that waits while time stands still is told so", { tags: "slow" }, async () => {
    const lines = explanations();
    await using _ = await createTestNode({ patienceMs: 20 });
    await expect.poll(() => lines.join()).toContain("Time stands still unless the test awaits");
  });

  test("a job without a worker is named", { tags: "slow" }, async () => {
    const lines = explanations();
    await using node = await createTestNode({ patienceMs: 20 });
    const quick = await node.open(Quick);
    const both = Promise.allSettled([quick.waitFor(await quick.add("a"))]);
    await expect
      .poll(() => lines.join())
      .toMatch(/node.open\(quick\).waitFor\(\) has not finished .*\n.*have a worker/);
    quick.work(() => {});
    expect(await both).toMatchObject([{ status: "fulfilled" }]);
  });
});

test("values of the application arrive as they are, and further services work", async () => {
  class Money {
    readonly #cents: number;
    constructor(cents: number) {
      this.#cents = cents;
    }
    toJSON(): number {
      return this.#cents;
    }
    static centsOf = (money: Money): number => money.#cents;
  }
  const schema = z.union([z.instanceof(Money), z.number().transform((cents) => new Money(cents))]);
  await using node = await createTestNode({ tags: ["api"], services: { zones: zones() } });
  const prices = await node.open(defineQueue("prices", { schema }));
  prices.work(Money.centsOf);
  expect(await prices.waitFor(await prices.add(5))).toBe(5);
  expect(node.zones).toBeDefined();
  expect(node.addresses).toEqual(["/memory/1"]);
});

test("close() waits for a running job until its timeoutMs, and the console can be the log", async () => {
  const lines = explanations();
  const node = await createTestNode({ log: console });
  const reports = await node.open(Reports);
  reports.work((name, { signal }) => {
    if (name === "bad") throw new Error("out of paper");
    return node.sleep(Infinity, signal);
  });
  await reports.add("bad");
  await reports.add("stuck");
  await node.advance(0);
  expect(lines).not.toEqual([]);
  await node.close({ timeoutMs: 8_000 });
  expect(node.now() - start).toBeGreaterThan(4_000);
  expect(node.now() - start).toBeLessThanOrEqual(8_000);
});

test("bad arguments are refused", async () => {
  await expect(createTestNode({ sed: 1 } as never)).rejects.toThrow('did you mean "seed"');
  await expect(createTestNode({ now: 1e12 as never })).rejects.toThrow("now must be a Date");
  const node = await createTestNode();
  await expect(node.advance(-1)).rejects.toThrow("0 or more, got -1");
  await node.close();
  await expect(node.advance(1)).rejects.toThrow("after the node or cluster was closed");
});

test("by default a job and a step outlast an outage of an hour, and continue within two minutes of its end", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const calls = await node.open(defineQueue("calls", { schema: z.boolean() }));
  const endMs = node.now() + 3_600_000;
  const request = () => {
    if (node.now() < endMs) throw new Error("503");
  };
  calls.work((isStep, run) => (isStep ? run.step("request", request) : request()), {
    steps: ["request"],
  });
  await calls.addMany([{ value: false }, { value: true }]);
  await node.advance(3_600_000 + 121_000);
  expect(await calls.counts()).toMatchObject({ completed: 2 });
});
