import { PermanentError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import type { JobOptions, Queue } from "../../../src/jobs/index.ts";
import type { Cluster } from "../../cluster.ts";
import { collect, entriesOf, hang, numbers, untilWorkers, withQueue } from "../setup.ts";

const range = (count: number, first = 0): number[] =>
  Array.from({ length: count }, (_, at) => first + at);

const addAll = (queue: Queue<number>, values: readonly number[], options?: JobOptions) =>
  queue.addMany(values.map((value) => ({ value, ...options })));

/** Runs the jobs one at a time, and returns the values of the first of them in the order of their starts. */
async function firstStarts(queue: Queue<number>, cluster: Cluster, count: number) {
  const started: number[] = [];
  queue.work((value) => (started.push(value) < count ? undefined : hang()));
  while (started.length < count) await cluster.sleep(20);
  return started;
}

async function untilIdle(queue: Queue<number>, cluster: Cluster): Promise<void> {
  for (;;) {
    const { waiting, delayed, running, sleeping } = await queue.counts();
    if (waiting + delayed + running + sleeping === 0) return;
    await cluster.sleep(50);
  }
}

it.each([
  { perKey: undefined, most: 1 },
  { perKey: { concurrency: 3 }, most: 3 },
  { perKey: { concurrency: Number.POSITIVE_INFINITY }, most: 6 },
])("with $perKey, $most jobs of each key run at a time, and they start in order", (test) =>
  withQueue({ perKey: test.perKey }, async (queue, cluster) => {
    const keys = [0, 1].map(() => ({ started: [] as number[], running: 0, most: 0 }));
    const handler = async (value: number) => {
      const key = keys[value % 2];
      if (key === undefined) return;
      key.started.push(value);
      key.most = Math.max(key.most, ++key.running);
      await cluster.sleep(100);
      key.running--;
    };
    queue.work(handler, { concurrency: 20 });
    await untilWorkers(queue, cluster, 1);
    // A priority does not let a job overtake the jobs of its own key.
    await queue.addMany(
      range(12).map((value) => ({ value, key: `${value % 2}`, priority: value })),
    );
    await untilIdle(queue, cluster);
    expect(keys).toEqual([
      { started: [0, 2, 4, 6, 8, 10], running: 0, most: test.most },
      { started: [1, 3, 5, 7, 9, 11], running: 0, most: test.most },
    ]);
  }),
);

it.each(["cancelMany", "removeMany"] as const)(
  "%s starts none of its jobs",
  { tags: "slow" },
  (method) =>
    withQueue({}, async (queue, cluster) => {
      const started: number[] = [];
      await queue.addMany(range(600).map((value) => ({ value, id: `${value}`, key: "ann" })));
      queue.work((value) => started.push(value) && hang(), { concurrency: 5 });
      await cluster.until(() => started.length === 1);
      const ended = await queue[method](range(600).map(String));
      expect(typeof ended === "number" ? ended : ended.length).toBe(600);
      await cluster.sleep(100);
      expect(started).toEqual([0]);
    }),
);

it("keys take turns, and the jobs without a key together have one turn", { tags: "slow" }, () =>
  withQueue({ perKey: { concurrency: 10 } }, async (queue, cluster) => {
    await addAll(queue, range(600, 1_000));
    await addAll(queue, range(600, 2_000), { key: "large" });
    await addAll(queue, [1, 2], { key: "small" });
    expect(await firstStarts(queue, cluster, 10)).toEqual([
      1_000, 2_000, 1, 1_001, 2_001, 2, 1_002, 2_002, 1_003, 2_003,
    ]);
  }),
);

it("a key has the priority of its first job, and only keys of equal priority take turns", () =>
  withQueue({}, async (queue, cluster) => {
    await addAll(queue, [1, 2], { key: "low", priority: -1 });
    await addAll(queue, [3, 4]);
    await queue.add(5, { key: "high", id: "first" });
    await addAll(queue, [6, 7], { key: "high", priority: 1 });
    await queue.cancel("first");
    expect(await firstStarts(queue, cluster, 6)).toEqual([6, 7, 3, 4, 1, 2]);
  }));

it("a job holds its key while it waits for a retry, and a dead letter does not", () =>
  withQueue({ retry: { attempts: 2, backoffMs: 5_000 } }, async (queue, cluster) => {
    const started: number[] = [];
    const handler = (value: number) => {
      started.push(value);
      if (value === 1) throw new Error("no");
    };
    queue.work(handler, { concurrency: 4 });
    await addAll(queue, [1, 2], { key: "ann" });
    await cluster.sleep(1_000);
    await queue.add(3, { key: "bob" });
    await untilIdle(queue, cluster);
    expect(started).toEqual([1, 3, 1, 2]);
  }));

it("a workflow holds its key while it sleeps, but no slot", () =>
  withQueue({}, async (queue, cluster) => {
    const events: string[] = [];
    queue.work(
      async (value, run) => {
        await run.step("begin", () => void events.push(`begin ${value}`));
        if (value === 1) await run.sleep("pause", 5_000);
        events.push(`end ${value}`);
      },
      { steps: ["begin", "pause"] },
    );
    await addAll(queue, [1, 2], { key: "ann" });
    await queue.add(3, { key: "bob" });
    await untilIdle(queue, cluster);
    expect(events).toEqual(["begin 1", "begin 3", "end 3", "end 1", "begin 2", "end 2"]);
  }));

it("a job that is due or is retried by hand waits for the holder, and then goes before later jobs", () =>
  withQueue({}, async (queue, cluster) => {
    const started: number[] = [];
    const handler = async (value: number, { attempt }: { attempt: number }) => {
      started.push(value);
      if (value === 1 && attempt === 1) throw new PermanentError("no");
      if (value === 3 && attempt === 1) throw new Error("no");
    };
    queue.work(handler, { concurrency: 4 });
    await queue.add(1, { key: "ann", id: "dead" });
    await queue.add(2, { key: "ann", delayMs: 2_000 });
    await addAll(queue, [3, 4], { key: "ann", retry: { backoffMs: 5_000 } });
    await cluster.sleep(1_000);
    await queue.retry("dead");
    await untilIdle(queue, cluster);
    expect(started).toEqual([1, 3, 3, 1, 2, 4]);
  }));

it.each(["cancel", "remove"] as const)(
  "%s frees the key of a running job",
  { tags: "slow" },
  (change) =>
    withQueue({}, async (queue, cluster) => {
      const started: number[] = [];
      queue.work((value) => (started.push(value) === 1 ? hang() : undefined), { concurrency: 4 });
      await queue.add(1, { key: "ann", id: "first" });
      await queue.add(2, { key: "ann" });
      await cluster.sleep(1_000);
      expect(started).toEqual([1]);
      await queue[change]("first");
      await untilIdle(queue, cluster);
      expect(started).toEqual([1, 2]);
    }),
);

it("the replacement of a running job goes to the end of the line of its key", () =>
  withQueue({}, async (queue, cluster) => {
    const started: number[] = [];
    queue.work((value) => started.push(value) && cluster.sleep(2_000), { concurrency: 4 });
    await queue.add(1, { key: "ann", id: "first" });
    await queue.add(2, { key: "ann" });
    await cluster.sleep(1_000);
    await queue.add(3, { key: "ann", id: "first", replace: true });
    await queue.add(4, { key: "ann" });
    await untilIdle(queue, cluster);
    expect(started).toEqual([1, 2, 3, 4]);
  }));

it("a job that is lost with its workers keeps its key, also as a suspect", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    await addAll(queue, [1, 2], { key: "ann" });
    const started: number[] = [];
    for (let left = 3; left > 0; left--) {
      const node = await cluster.client();
      (await node.open(numbers())).work((value) => started.push(value) && hang(), {
        concurrency: 4,
      });
      await cluster.sleep(4_000);
      cluster.kill(node);
    }
    queue.work((value) => void started.push(value), { concurrency: 4 });
    await untilIdle(queue, cluster);
    expect(started).toEqual([1, 1, 1, 1, 2]);
  }),
);

it("a key that has reached its rate limit holds up no other job", { tags: "slow" }, () =>
  withQueue({ perKey: { rate: { jobs: 2, perMs: 3_000 } } }, async (queue, cluster) => {
    const startedMs: number[] = [];
    queue.work((value) => {
      startedMs[value] = cluster.world.elapsedMs;
    });
    await untilWorkers(queue, cluster, 1);
    await addAll(queue, [0, 1, 2, 3, 4], { key: "ann" });
    await addAll(queue, [5, 6], { key: "bob" });
    await addAll(queue, [7, 8, 9]);
    await untilIdle(queue, cluster);
    const seconds = startedMs.map((ms) => Math.floor((ms - (startedMs[0] ?? 0)) / 1_000));
    expect(seconds).toEqual([0, 0, 3, 3, 6, 0, 0, 0, 0, 0]);
  }),
);

it.each([
  { before: 1, after: 2, running: 600 },
  { before: 2, after: 1, running: 301 },
])(
  "a new worker changes the concurrency of all keys from $before to $after",
  { tags: "slow" },
  (test) =>
    withQueue({ perKey: { concurrency: test.before } }, async (queue, cluster) => {
      const addRound = () => queue.addMany(range(300).map((value) => ({ value, key: `${value}` })));
      await addRound();
      queue.work(hang, { concurrency: 300 });
      await cluster.sleep(1_000);
      await addRound();
      if (test.after === 1) await queue.add(0, { key: "behind all the others" });
      const release = numbers({ perKey: { concurrency: test.after } });
      (await (await cluster.client()).open(release)).work(hang, { concurrency: 1_000 });
      await cluster.sleep(1_000);
      expect((await queue.counts()).running).toBe(test.running);
    }),
);

it("an idle key takes no space, once its starts no longer count", { tags: "slow" }, () => {
  const options = {
    perKey: { rate: { jobs: 5, perMs: 2_000 } },
    retain: { jobs: 0 },
    duplicateWindowMs: 3_600_000,
  };
  return withQueue(options, async (queue, cluster) => {
    await queue.addMany(range(600).map((value) => ({ value, key: `${value % 300}` })));
    const worker = queue.work(() => {}, { concurrency: 100 });
    await untilIdle(queue, cluster);
    await worker.close();
    await cluster.sleep(3_500);
    expect(await entriesOf(await cluster.client(), "jobs")).toBe(1); // the head
  });
});

it("jobs show their keys, are listed and aged while they wait, and can be added in a transaction", () =>
  withQueue({}, async (queue, cluster) => {
    const key = "\u{ffff}".repeat(256);
    expect(await queue.add(1, { key, id: key })).toMatchObject({ key, state: "waiting" });
    const node = await cluster.client();
    await node.transaction((tx) => tx.open(numbers()).add(2, { key }));
    expect(await queue.add(3)).not.toHaveProperty("key");
    const listed = await collect(queue.jobs("waiting"));
    expect(listed.map((job) => [job.value, job.key])).toEqual([
      [3, undefined],
      [1, key],
      [2, key],
    ]);
    await queue.remove(listed[0]?.id ?? "");
    await cluster.sleep(5_000);
    expect((await queue.status()).oldestWaitingMs).toBeGreaterThanOrEqual(5_000);
  }));

it("a bad key or limit is refused with its name", () =>
  withQueue({}, async (queue) => {
    await expect(queue.add(1, { key: "" })).rejects.toThrow("must have 1 to 256 characters, got 0");
    await expect(queue.add(1, { key: 7 as never })).rejects.toThrow(/the key of a job.*a string/);
    expect(() => numbers({ perKey: { concurrency: 0 } })).toThrow("perKey.concurrency");
    expect(() => numbers({ perKey: { rate: { jobs: 1, perMs: 0 } } })).toThrow("perKey.rate.perMs");
    expect(() => numbers({ perKey: { concurency: 2 } as never })).toThrow('"concurrency"');
  }));
