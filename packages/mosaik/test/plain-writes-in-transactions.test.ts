import { createLogger } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { defineCell, type Transaction } from "../src/index.ts";
import { createTestNode } from "../src/testing.ts";
import {
  addOne,
  Cache,
  Counts,
  Lines,
  Mails,
  prepareEveryWrite,
  Refined,
  schema,
} from "./plain-writes/every-write.ts";

async function startNode() {
  const warnings: string[] = [];
  const errors: unknown[] = [];
  const log = createLogger((level, _name, text, fields) => {
    if (level === "warn") warnings.push(text);
    if (level === "error") errors.push(fields);
  });
  const node = await createTestNode({ log });
  return {
    node,
    warnings,
    /** The fields of each logged error. */
    errors,
    counts: await node.open(Counts),
    refined: await node.open(Refined),
    mails: await node.open(Mails),
    lines: await node.open(Lines),
    /** The number of stored entries of each collection. */
    sizes: async () => (await node.data.list()).map(({ name, entries }) => [name, entries]),
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

type Started = Awaited<ReturnType<typeof startNode>>;
type Write = (started: Started) => Promise<unknown>;

const refusal = { name: "TypeError", message: expect.stringMatching(/tx\.open.*node\.outside/) };

describe("a write through node.open in the callback of a transaction", () => {
  test("is refused, and writes nothing, if the callback waits for it", async () => {
    await using started = await startNode();
    const { node, counts } = started;
    const writes = await prepareEveryWrite(node);
    const before = await started.sizes();
    writes.push(
      () => counts.get("a").then(() => counts.set("a", 1).finally(() => {})),
      async () => {
        const [outcome] = await Promise.allSettled([counts.set("a", 1)]);
        if (outcome.status === "rejected") throw outcome.reason;
      },
    );
    for (const write of writes) {
      const paying = node.transaction(async (tx) => {
        await tx.open(Cache).increment("paid");
        await write();
      });
      await expect(paying, String(write)).rejects.toMatchObject(refusal);
      await expect(node.transaction(write), String(write)).rejects.toMatchObject(refusal);
      // The refusal of the first write ends the callback's wait for the second.
      const both = node.transaction(() => Promise.all([counts.increment("old", -30), write()]));
      await expect(both, String(write)).rejects.toMatchObject(refusal);
    }
    await node.sleep(1_000);
    expect(await started.sizes()).toEqual(before);
    expect(await counts.get("old")).toBe(1);
    expect(started.warnings).toEqual([]);
  });

  test("is refused in the transactions of jobs, steps and events", async () => {
    await using started = await startNode();
    const { node, counts, mails, lines } = started;
    const errors: unknown[] = [];
    const write = () => counts.set("a", 1).catch((error: unknown) => void errors.push(error));
    mails.work(
      async (_value, run) => {
        await run.step("pay", (step) => step.transaction(write));
        await run.transaction(write);
      },
      { steps: ["pay"] },
    );
    lines.work("billing", (_event, run) => run.acknowledge(write), { start: "first" });
    await Promise.all([mails.add(1), lines.append(1)]);
    await node.advanceUntil(() => errors.length === 3);
    expect(errors).toMatchObject([refusal, refusal, refusal]);
  });

  test("is refused whatever the application does to its stacks, and they stay as they are", async () => {
    await using started = await startNode();
    const { node, counts } = started;
    const { stackTraceLimit, prepareStackTrace } = Error;
    const format = (): string => "no frames";
    const nested = async (depth: number): Promise<void> =>
      await (depth === 0 ? counts.set("a", 1) : nested(depth - 1));
    Object.assign(Error, { stackTraceLimit: 0, prepareStackTrace: format });
    try {
      await expect(node.transaction(() => nested(200))).rejects.toMatchObject(refusal);
      expect([Error.stackTraceLimit, Error.prepareStackTrace]).toEqual([0, format]);
    } finally {
      Object.assign(Error, { stackTraceLimit, prepareStackTrace });
    }
  });

  test("is carried out without a warning in node.outside()", async () => {
    await using started = await startNode();
    const { node, counts, refined, mails } = started;
    const write = async () => {
      await mails.add(await counts.update("a", addOne, { initial: 0 }));
      await node.transaction((tx) => tx.open(Counts).increment("b"));
      return refined.increment("a");
    };
    expect(await node.transaction(() => node.outside(write))).toBe(1);
    expect(started.warnings).toEqual([]);
  });

  test("is refused as a guard, which would otherwise skip the payment in a second attempt", async () => {
    await using started = await startNode();
    const { node, counts, refined } = started;
    const pay = (id: number, isPlain: boolean) =>
      node.transaction(async (tx) => {
        if (await (isPlain ? counts : tx.open(Counts)).setIfAbsent(`payment-${id}`, 1))
          await tx.open(Refined).increment("account");
      });
    const payTen = (isPlain: boolean) =>
      node.advanceUntil(
        Promise.allSettled(Array.from({ length: 10 }, (_, id) => pay(id, isPlain))),
      );
    expect(await payTen(true)).toMatchObject(Array(10).fill({ reason: refusal }));
    expect(await payTen(false)).toMatchObject(Array(10).fill({ status: "fulfilled" }));
    expect(await refined.get("account")).toBe(10);
  });

  test("is logged if it is refused, although the callback catches the error, at a limited rate", async () => {
    await using started = await startNode();
    const { node, errors, counts } = started;
    const audit = () => node.transaction(() => counts.increment("audits").catch(() => {}));
    await audit();
    expect(errors).toMatchObject([{ collection: "counts", refusals: 1, error: refusal }]);
    for (let count = 2; count <= 30; count++) await audit();
    expect(errors).toHaveLength(10);
    // The limit follows the monotonic clock, which stands still while idle time is skipped.
    node.data.client.context.clock.preventSkips?.(15_000);
    await node.sleep(15_000);
    await audit();
    expect(errors.slice(10)).toMatchObject([{ refusals: 31 }]);
  });

  test("is carried out beside a refused write if it is not awaited, or is another request's", async () => {
    await using started = await startNode();
    const { node, counts, lines } = started;
    const others: Promise<unknown>[] = [];
    const otherRequest = async (write: Promise<unknown>) => void (await write);
    const paying = node.transaction(async () => {
      others.push(
        lines.append(1),
        otherRequest(counts.set("other", 1)),
        node.transaction((tx) => tx.open(Counts).increment("nested")),
      );
      await counts.increment("sold");
    });
    await expect(paying).rejects.toMatchObject(refusal);
    await node.advanceUntil(Promise.all(others));
    expect(await counts.getMany(["other", "nested", "sold"])).toEqual([1, 1, undefined]);
  });

  test.each<[string, Write]>([
    ["counts", ({ counts }) => counts.update("a", addOne, { initial: 0 })],
    ["refined", ({ refined }) => refined.increment("a")],
    ["mails", ({ mails }) => mails.add(1)],
    ["lines", ({ node }) => node.transaction((tx) => tx.open(Lines).append(1))],
  ])("is carried out with a warning that names %s if nobody waits for it", async (name, write) => {
    await using started = await startNode();
    const { node, warnings } = started;
    const { writing } = await node.transaction(async (tx) => {
      const writing = write(started);
      await tx.open(Cache).increment("paid");
      return { writing };
    });
    await writing;
    expect(warnings).toEqual([expect.stringMatching(`^"${name}" was written .* Use tx.open`)]);
    expect(Object.fromEntries(await started.sizes())[name]).toBeGreaterThan(0);
  });

  test("keeps its place among the writes and reads of its node", async () => {
    await using started = await startNode();
    const { node, counts, refined, lines } = started;
    const calls: Promise<unknown>[] = [];
    await node.transaction(() => {
      // This write makes the client send before the checks of the later writes have ended.
      void node.outside(() => counts.set("first", 1));
      for (const call of [
        () => lines.append(1).then(({ offset }) => offset),
        () => refined.increment("a"),
        () => refined.update("b", addOne, { initial: 0 }),
      ])
        calls.push(call(), node.outside(call));
      void node.outside(() => refined.set("a", 100));
      void counts.set("b", 1);
      void node.outside(() => counts.set("b", 2));
      calls.push(refined.get("a"), counts.get("b"));
    });
    expect(await node.advanceUntil(Promise.all(calls))).toEqual([0, 1, 1, 2, 1, 2, 100, 2]);
  });

  test("is refused alone, although it shares a batch with other writes", async () => {
    await using started = await startNode();
    const { node, counts, refined, lines } = started;
    for (const write of [
      () => refined.increment("a"),
      () => counts.update("a", addOne, { initial: 0 }),
      () => lines.append(1).then(({ offset }) => offset + 1),
    ]) {
      const others: Promise<number>[] = [];
      const paying = node.transaction(() => {
        others.push(write());
        const awaited = write();
        others.push(node.outside(write));
        return awaited;
      });
      await expect(paying).rejects.toMatchObject(refusal);
      expect(await node.advanceUntil(Promise.all(others))).toEqual([1, 2]);
    }
  });

  test("obeys its own signal while it is checked", async () => {
    await using started = await startNode();
    const { node, counts } = started;
    const controller = new AbortController();
    const { writing } = await node.transaction(() => {
      const writing = counts.set("a", 1, { signal: controller.signal }).catch((reason) => reason);
      controller.abort("stopped");
      return { writing };
    });
    expect([await writing, await counts.get("a")]).toEqual(["stopped", undefined]);
  });

  test("is not confused with reads, locks, or the writes of the transaction, of others or after it", async () => {
    await using started = await startNode();
    const { node, warnings, counts, mails } = started;
    const [running, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const unrelated = running.promise.then(() => Promise.all([counts.set("b", 1), mails.add(2)]));
    let later: Promise<void> | undefined;
    await node.transaction(async (tx) => {
      running.resolve();
      await running.promise;
      await Promise.all([
        mails.counts(),
        counts.get("a"),
        node.open(defineCell("new", { schema })),
        unrelated,
      ]);
      await node.transaction((inner) => inner.open(Counts).get("a"));
      await using _lock = await node.lock("report");
      await tx.open(Refined).increment("a");
      await tx.open(Counts).update("a", (count) => count + 1, { initial: 0 });
      await tx.open(Mails).add(1);
      await tx.open(Lines).append(1);
      later = ended.promise.then(() => counts.set("c", 1));
    });
    ended.resolve();
    await later;
    expect(warnings).toEqual([]);
  });
});

describe("a nested transaction that writes", () => {
  /** Takes an item after a pause, so that it commits in a later turn than it begins. */
  const take = ({ node }: Started, key: string, pauseMs: number) =>
    node.transaction(async (tx) => {
      await node.sleep(pauseMs);
      await tx.open(Counts).increment(key, -1);
    });

  test("is refused and logged before it commits, however often its callers conflict", async () => {
    await using started = await startNode();
    const { node, errors, counts } = started;
    const order = () =>
      node.transaction(async (tx) => {
        await tx.open(Refined).increment("orders");
        await take(started, "tea", 1);
      });
    const outcomes = await node.advanceUntil(Promise.allSettled(Array.from({ length: 10 }, order)));
    expect(outcomes).toMatchObject(Array(10).fill({ reason: refusal }));
    expect(await counts.size()).toBe(0);
    expect(errors[0]).toMatchObject({ collection: "counts", error: refusal });
  });

  test.each<[string, Write]>([
    [
      "a quicker one is refused",
      (started) => Promise.all([take(started, "a", 1), take(started, "b", 50)]),
    ],
    [
      "the callback stops waiting for it",
      (started) => Promise.race([take(started, "a", 50), started.node.sleep(10)]),
    ],
    [
      "it is awaited only together with a later write",
      async (started) => {
        const taking = take(started, "a", 50);
        await started.node.sleep(10);
        await Promise.all([started.counts.increment("b"), taking]);
      },
    ],
    [
      "it is awaited only later, beside another that is then refused",
      async (started) => {
        const taking = take(started, "a", 50);
        await Promise.all([take(started, "b", 20), started.node.sleep(10).then(() => taking)]);
      },
    ],
  ])("writes nothing if %s", async (_, write) => {
    await using started = await startNode();
    const { node, errors, counts } = started;
    await node.transaction(() => write(started)).catch(() => {});
    await node.sleep(1_000);
    expect(await counts.size()).toBe(0);
    expect(errors.at(-1)).toMatchObject({ error: refusal });
  });

  test("is refused if it is the transaction of a job, a step or an event", async () => {
    await using started = await startNode();
    const { node, counts, mails, lines } = started;
    const outcomes: unknown[] = [];
    const write = (tx: Transaction) => tx.open(Counts).increment("a");
    const nest = (inner: () => Promise<unknown>) =>
      node
        .transaction(inner)
        .catch((error: unknown) => error)
        .then((outcome) => void outcomes.push(outcome));
    mails.work(
      async (_value, run) => {
        await run.step("pay", (step) => nest(() => step.transaction(write)));
        await nest(() => run.transaction(write));
      },
      { steps: ["pay"] },
    );
    lines.work("billing", (_event, run) => nest(() => run.acknowledge(write)), { start: "first" });
    await Promise.all([mails.add(1), lines.append(1)]);
    await node.advanceUntil(() => outcomes.length === 3);
    expect(outcomes).toMatchObject([refusal, refusal, refusal]);
    expect(await counts.size()).toBe(0);
  });
});
