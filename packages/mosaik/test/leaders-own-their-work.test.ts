import { AsyncLocalStorage } from "node:async_hooks";
import { createLogger } from "@mosaik/primitives";
import { currentLeadership, onAbort } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineEventLog,
  defineFunction,
  defineMachine,
  defineMap,
  defineQueue,
  defineStream,
  defineTopic,
} from "../src/index.ts";
import { createTestCluster, type TestNode } from "../src/testing.ts";

const schema = z.number();
const Counts = defineMap("counts", { schema });
const Mails = defineQueue("mails", { schema });
const Lines = defineEventLog("lines", { schema });
const Ticks = defineStream("ticks", { schema });
const News = defineTopic("news", { schema });
const Price = defineFunction("price", { output: schema });
const Idle = defineMachine("idle", { initial: () => ({}), commands: {}, apply: {} });

async function start() {
  const [lines, infos]: [string[], string[]] = [[], []];
  const log = createLogger((level, _name, text) => {
    if (level === "warn" || level === "error") lines.push(`${level}: ${text}`);
    if (level === "info") infos.push(text);
  });
  const cluster = await createTestCluster({ dataNodes: 1, log });
  const [node, other] = [await cluster.addNode({ hasDisk: true }), await cluster.addNode()];
  return { cluster, node, other, lines, infos, [Symbol.asyncDispose]: () => cluster.close() };
}

const aborted = (signal: AbortSignal) => new Promise((resolve) => onAbort(signal, resolve));
const forever = () => new Promise<never>(() => {});

/** A kind of work that a leadership owns. */
interface Kind {
  open(
    node: TestNode,
    handle: () => unknown,
    signal?: AbortSignal,
  ): Promise<{ close(options?: { timeoutMs: number }): unknown }>;
  /** Returns a function that gives it one thing to do. */
  feed(node: TestNode): Promise<() => void>;
}

const kinds: [string, Kind][] = [
  [
    'the worker of the queue "mails"',
    {
      open: async (node, handle, signal) => (await node.open(Mails)).work(handle, { signal }),
      feed: async (node) => {
        const mails = await node.open(Mails);
        return () => void mails.add(1);
      },
    },
  ],
  [
    "lines",
    {
      open: async (node, handle, signal) =>
        (await node.open(Lines)).work("readers", handle, { signal }),
      feed: async (node) => {
        const log = await node.open(Lines);
        return () => void log.append(1);
      },
    },
  ],
  [
    'the worker of the stream "ticks"',
    {
      open: async (node, handle, signal) => node.streams.work(Ticks, "readers", handle, { signal }),
      feed: async (node) => {
        const ticks = node.streams.produce(Ticks);
        return () => void ticks.trySend(1);
      },
    },
  ],
  [
    '"price"',
    {
      open: async (node, handle, signal) =>
        node.functions.serve(Price, () => Promise.resolve(handle()).then(() => 1), { signal }),
      feed: async (node) => () => void node.functions.call(Price).catch(() => {}),
    },
  ],
];

type Lead = (
  node: TestNode,
  run: (leadership: { signal: AbortSignal }) => unknown,
  options?: { signal: AbortSignal },
) => Promise<{ readonly done: Promise<unknown> }>;

const leaderships: [string, Lead][] = [
  ["node.lead", async (node, run, options) => ({ done: node.lead("boss", run, options) })],
  [
    "group.lead",
    async (node, run, options) => {
      const group = await node.groups.join(Idle, { key: createGroupKey(), founders: 1 });
      await group.when.isLeader();
      return { done: group.lead(run, options) };
    },
  ],
];

describe.each(leaderships)("the function of %s", (_, lead) => {
  test.each(kinds)(
    "loses %s when it must stop, even if it hangs",
    { tags: "slow" },
    async (name, kind) => {
      await using started = await start();
      const { cluster, node, other, infos } = started;
      const feed = await kind.feed(other);
      const stop = new AbortController();
      const inLeadership: boolean[] = [];
      const handle = async (): Promise<void> => {
        await node.sleep(10);
        inLeadership.push(currentLeadership() !== undefined);
      };
      const ownSignal = new AbortController().signal;
      await lead(node, () => kind.open(node, handle, ownSignal).then(forever), {
        signal: stop.signal,
      });
      await cluster.advance(2_000);
      feed();
      await cluster.advance(2_000);
      stop.abort();
      feed();
      await cluster.advance(2_000);
      expect(inLeadership).toEqual([true]);
      expect(infos).toContainEqual(expect.stringMatching(`${name}.* closes, because it belongs`));
    },
  );

  test.each(kinds)("keeps %s after it has returned, until it is stopped", async (_, kind) => {
    await using started = await start();
    const { cluster, node, other, lines, infos } = started;
    const feed = await kind.feed(other);
    const stop = new AbortController();
    let [runs, handled] = [0, 0];
    const run = () => ++runs && kind.open(node, () => void handled++);
    const { done } = await lead(node, run, { signal: stop.signal });
    await cluster.advance(2_000);
    feed();
    await cluster.advance(2_000);
    stop.abort("enough");
    expect(await done.catch((reason: unknown) => reason)).toBe("enough");
    feed();
    await cluster.advance(2_000);
    expect({ runs, handled }).toEqual({ runs: 1, handled: 1 });
    expect([...lines, ...infos].filter((line) => /has returned|outside/.test(line))).toEqual([]);
  });

  test.each(kinds)(
    "cannot open %s from a timer after its end",
    { tags: "slow" },
    async (name, kind) => {
      await using started = await start();
      const { cluster, node, other, lines } = started;
      const feed = await kind.feed(other);
      const stop = new AbortController();
      let handled = 0;
      const run = () => {
        void node.sleep(1_000).then(() => kind.open(node, () => void handled++));
        stop.abort();
      };
      await lead(node, run, { signal: stop.signal });
      await cluster.advance(3_000);
      feed();
      await cluster.advance(2_000);
      expect(handled).toBe(0);
      expect(lines).toContainEqual(
        expect.stringMatching(`^warn: .*${name}.* at once.* node.outside`),
      );
    },
  );

  test("owns what its timers open, but not what it opens outside", async () => {
    await using started = await start();
    const { cluster, node, lines, infos } = started;
    const mails = await node.open(Mails);
    const stop = new AbortController();
    const handled: string[] = [];
    const run = async ({ signal }: { signal: AbortSignal }) => {
      void mails.work(() => void handled.push("closed")).close();
      await node.outside(async () => {
        await node.sleep(10);
        mails.work(() => void handled.push(currentLeadership() ? "inside" : "outside"));
      });
      void node.sleep(100).then(() => node.functions.serve(Price, () => 7));
      // A worker that has the signal ends as intended, so it needs no warning.
      onAbort(signal, () => mails.work(() => void handled.push("late"), { signal }));
      node.streams.produce(Ticks);
      node.streams.consume(Ticks);
      void node.topics.subscribe(News, "a");
    };
    await lead(node, run, { signal: stop.signal });
    await cluster.advance(2_000);
    expect(await node.functions.call(Price)).toBe(7);
    stop.abort();
    for (const mail of [1, 2, 3]) await mails.waitFor(await mails.add(mail));
    expect(handled).toEqual(["outside", "outside", "outside"]);
    expect(infos.filter((line) => line.includes("the function of"))).toEqual([
      expect.stringContaining("has returned with no worker or served function open"),
      expect.stringContaining('"price" closes'),
    ]);
    expect(lines.filter((line) => line.includes("leader"))).toEqual([]);
  });
});

test("a call of node.lead with a bad argument fails the test if nobody looks at the promise", async () => {
  const { cluster, node } = await start();
  const unhandled: unknown[] = [];
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  process.on("unhandledRejection", (error) => unhandled.push(error));
  try {
    // @ts-expect-error: the option is misspelt
    void node.lead("boss", () => {}, { lease: 1_000 });
    await cluster.advance(2_000);
    await expect(cluster.close()).rejects.toThrow(/has no option "lease"/);
  } finally {
    process.removeAllListeners("unhandledRejection");
    for (const listener of listeners) process.on("unhandledRejection", listener);
  }
  expect(unhandled).toEqual([expect.any(TypeError)]);
});

describe("a planned hand-over of an election", () => {
  /** Returns how long the successor has waited for a leader whose handler runs for some time after it has withdrawn. */
  async function handOver(kind: Kind, handlerMs: number, how: "withdraws" | "closes") {
    await using started = await start();
    const { cluster, node, other } = started;
    const feed = await kind.feed(other);
    const stop = new AbortController();
    let [stoppedAt, succeededAt, hasFinished] = [Number.NaN, Number.NaN, false];
    const handle = async (): Promise<void> => {
      stoppedAt = Number(cluster.now());
      if (how === "withdraws") stop.abort();
      else void node.close();
      // The handler that causes the hand-over may wait for the election.
      await done.catch(() => {});
      await node.sleep(handlerMs);
      hasFinished = true;
    };
    const done = node.lead(
      "boss",
      ({ signal }) => kind.open(node, handle).then(() => aborted(signal)),
      { signal: stop.signal, leaseMs: 6_000 },
    );
    await cluster.advance(2_000);
    void other.lead("boss", () => {
      succeededAt = Number(cluster.now());
    });
    await cluster.advance(500);
    feed();
    await cluster.advance(12_000);
    return { waitedS: Math.floor((succeededAt - stoppedAt) / 1_000), hasFinished };
  }

  test.each(kinds)("waits for the running handlers of %s", { tags: "slow" }, async (_, kind) => {
    expect(await handOver(kind, 3_000, "withdraws")).toEqual({ waitedS: 3, hasFinished: true });
  });

  test.each(["withdraws", "closes"] as const)(
    "waits no longer than the lease for a handler if the leader %s, and lets it finish",
    async (how) => {
      const [, jobs] = kinds[0] as [string, Kind];
      expect(await handOver(jobs, 9_000, how)).toEqual({ waitedS: 6, hasFinished: true });
    },
  );

  test("waits for a workflow that has woken, but not for one that sleeps", async () => {
    await using started = await start();
    const { cluster, node, other } = started;
    const mails = await node.open(Mails);
    const stop = new AbortController();
    const events: string[] = [];
    const work = () =>
      mails.work(
        async (sleepMs, run) => {
          await run.sleep("pause", sleepMs);
          await run.step("send", () => void events.push(currentLeadership() ? "step" : "stray"));
          stop.abort();
          await node.sleep(2_000);
          events.push("finished");
        },
        { steps: ["pause", "send"] },
      );
    void node.lead(
      "boss",
      ({ signal }) => {
        work();
        return aborted(signal);
      },
      { signal: stop.signal },
    );
    await cluster.advance(1_000);
    void other.lead("boss", () => void events.push("successor"));
    await mails.add(3_600_000);
    await mails.add(1_000);
    await cluster.advance(3_200);
    expect(events).toEqual(["step", "finished", "successor"]);
  });

  test("leaves a closing node its own time limit for the handlers", async () => {
    await using started = await start();
    const { cluster, node } = started;
    const mails = await node.open(Mails);
    let reason: unknown;
    const work = () =>
      mails.work((_, run) =>
        node.sleep(60_000, run.signal).catch((error) => {
          reason = error;
        }),
      );
    void node.lead("boss", ({ signal }) => {
      work();
      return aborted(signal);
    });
    await mails.add(1);
    await cluster.advance(1_000);
    void node.close({ timeoutMs: 5_000 });
    await cluster.advance(4_100);
    expect(reason).toMatchObject({ message: expect.stringContaining("worker was closed") });
  });
});

describe.each(kinds.slice(0, 3))("a function that closes %s once it is told to stop", (_, kind) => {
  test.each([2_000, 40_000])(
    "gives the handlers its own limit of %i ms",
    { tags: "slow" },
    async (timeoutMs) => {
      await using started = await start();
      const { cluster, node, other } = started;
      const feed = await kind.feed(other);
      const stop = new AbortController();
      const handle = (): Promise<never> => {
        stop.abort();
        return forever();
      };
      let closeMs = Number.NaN;
      void node.lead(
        "boss",
        async ({ signal }) => {
          const worker = await kind.open(node, handle);
          await aborted(signal);
          const startMs = Number(cluster.now());
          await worker.close({ timeoutMs });
          closeMs = Number(cluster.now()) - startMs;
        },
        { signal: stop.signal },
      );
      await cluster.advance(2_000);
      feed();
      await cluster.advance(timeoutMs + 3_000);
      expect(closeMs).toBeCloseTo(timeoutMs, -3.5);
    },
  );
});

test("a leader that has lost its lease takes no more jobs, and opens nothing new", {
  tags: "slow",
}, async () => {
  await using started = await start();
  const { cluster, node, other } = started;
  const workers = new Set<TestNode>();
  for (const candidate of [node, other]) {
    const mails = await candidate.open(Mails);
    const work = () => mails.work(() => void workers.add(candidate));
    void candidate.lead("boss", async ({ signal }) => {
      work();
      await aborted(signal);
      work();
    });
    await cluster.advance(1_000);
  }
  cluster.partition([node]);
  await cluster.advance(20_000);
  cluster.heal();
  await cluster.advance(20_000);
  const mails = await node.open(Mails);
  for (let mail = 0; mail < 10; mail++) await mails.add(mail);
  await cluster.advance(2_000);
  expect([...workers].map(({ peer }) => peer)).toEqual([other.peer]);
});

test("what a leader sets off for others does not run in its leadership", async () => {
  await using started = await start();
  const { cluster, node } = started;
  const [mails, counts] = [await node.open(Mails), await node.open(Counts)];
  const seen = new Map<string, boolean>();
  const note = (what: string): number => {
    seen.set(what, seen.get(what) === true || currentLeadership() !== undefined);
    return 1;
  };
  mails.work(() => note("job"));
  node.functions.serve(Price, () => note("call"));
  node.streams.work(Ticks, "readers", () => note("item"));
  node.beforeClose(() => note("hook"));
  onAbort(node.closing, () => note("closing"));
  const leading = Promise.withResolvers<void>();
  // These join batches that the leader has begun.
  const shared = leading.promise.then(() =>
    Promise.all([
      counts.update("a", () => note("update"), { initial: 0 }),
      node.transaction(async (tx) => tx.open(Counts).set("b", note("transaction"))),
    ]),
  );
  void node.lead("boss", async ({ signal }) => {
    const updating = counts.update("a", () => 1, { initial: 0 });
    const writing = node.transaction(async (tx) => tx.open(Counts).set("b", 1));
    leading.resolve();
    await Promise.all([updating, writing, shared, mails.add(1), node.functions.call(Price)]);
    await node.streams.produce(Ticks).send(1);
    void node.schedule("tick", { everyMs: 1_000 }, () => note("schedule"));
    await node.sleep(3_000);
    void node.close();
    await aborted(signal);
  });
  await cluster.advance(6_000);
  const names = ["job", "call", "item", "hook", "closing", "update", "transaction", "schedule"];
  expect(Object.fromEntries(seen)).toEqual(Object.fromEntries(names.map((name) => [name, false])));
});

test("node.outside() keeps the application's context, and refuses what is no function", async () => {
  await using started = await start();
  const { cluster, node } = started;
  const tenant = new AsyncLocalStorage<string>();
  const look = () => [tenant.getStore(), currentLeadership() !== undefined];
  const seen = Promise.withResolvers<unknown>();
  void node.lead("boss", () =>
    seen.resolve(tenant.run("red", () => [look(), node.outside(look), look()])),
  );
  expect(await cluster.advanceUntil(seen.promise)).toEqual([
    ["red", true],
    ["red", false],
    ["red", true],
  ]);
  expect(node.outside(() => 7)).toBe(7);
  // @ts-expect-error: a promise has already been started inside
  expect(() => node.outside(Promise.resolve())).toThrow(/outside\(\) must be a function/);
});

test.each(kinds.slice(0, 3))("a handler of %s is still one in node.outside()", async (_, kind) => {
  await using started = await start();
  const { cluster, node, other, lines } = started;
  let hasReturned = false;
  const worker = await kind.open(node, async () => {
    // Any other caller would wait for this handler.
    await node.outside(() => worker.close());
    hasReturned = true;
  });
  const feed = await kind.feed(other);
  await cluster.advance(1_000);
  feed();
  await cluster.advance(1_000);
  expect({ hasReturned, lines }).toEqual({ hasReturned: true, lines: [] });
});

test.each(kinds)(
  "a handler of %s can hand over while its leader waits for it",
  { tags: "slow" },
  async (_, kind) => {
    await using world = await start();
    const { cluster, node, other } = world;
    const key = createGroupKey();
    const members = [node, await cluster.addNode({ hasDisk: true })];
    const groups = await Promise.all(
      members.map((one) => one.groups.join(Idle, { key, founders: 2 })),
    );
    await cluster.advanceUntil(Promise.all(groups.map((group) => group.when.settled())));
    const group = groups[0] ?? expect.unreachable();
    await cluster.advanceUntil(group.transferLeadership(node.peer));
    const took = Promise.withResolvers<number>();
    const stepDown = async () => {
      const askedAt = node.now();
      await group.transferLeadership();
      took.resolve(node.now() - askedAt);
      return 1;
    };
    void group.lead(async ({ signal }) => {
      const work = await kind.open(node, stepDown, signal);
      await aborted(signal);
      await work.close();
    });
    const feed = await kind.feed(other);
    await cluster.advance(1_000);
    feed();
    expect(await cluster.advanceUntil(took.promise)).toBeLessThan(500);
  },
);
