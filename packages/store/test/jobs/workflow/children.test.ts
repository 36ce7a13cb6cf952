import { isMosaikError, PermanentError } from "@mosaik/primitives";
import { expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { budgets } from "../../../src/config.ts";
import { defineQueue, type JobRun, type Queue } from "../../../src/jobs/index.ts";
import { queueLimits } from "../../../src/jobs/queue/operations/limits.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../../cluster.ts";
import { lowerLimits } from "../../lower-limits.ts";
import { entriesOf, hang, type NumberOptions, numbers, withQueue } from "../setup.ts";

interface Family {
  readonly cluster: Cluster;
  readonly node: Client;
  readonly parents: Queue<number>;
  readonly children: Queue<number>;
  readonly Children: ReturnType<typeof numbers>;
  /** Waits until a job of the parents is in a state. */
  until(id: string, state: string): Promise<void>;
}

function withFamily(options: NumberOptions, test: (family: Family) => Promise<void>) {
  return inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    const Children = defineQueue<number>("children", { schema: z.number(), ...options });
    const parents = await node.open(numbers());
    const until = async (id: string, state: string) => {
      while ((await parents.get(id))?.state !== state) await cluster.sleep(20);
    };
    await test({ cluster, node, parents, children: await node.open(Children), Children, until });
  });
}

/** The result of a promise, or the code of its error. */
function outcomeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.catch((error) => (isMosaikError(error) ? error.code : error));
}

function refuse(): never {
  throw new PermanentError("out of paper");
}

it("parents and their children share one slot, and each child is started once", () =>
  withQueue({}, async (queue) => {
    const fibonacci = async (n: number, run: JobRun<`minus ${string}`>): Promise<number> => {
      if (n < 2) return n;
      const children = await Promise.all(
        [1, 2].map((less) => run.startChild(`minus ${less}`, numbers(), n - less)),
      );
      const [a, b] = await Promise.all(children.map((child) => run.waitForChild(child)));
      return Number(a) + Number(b);
    };
    queue.work(fibonacci, { steps: ["minus *"], concurrency: 1 });
    const job = await queue.add(6);
    expect(await queue.waitFor(job)).toBe(8);
    expect(await queue.counts()).toMatchObject({ completed: 25, sleeping: 0, waiting: 0 });
    expect(await queue.get(job.id)).toMatchObject({ attempt: 1 });
    expect(await queue.steps(job.id)).toMatchObject([
      { name: "minus 1", kind: "child", state: "completed", child: { queue: "jobs" } },
      { name: "minus 2", kind: "child", state: "completed", child: { queue: "jobs" } },
    ]);
  }));

it("a child is refused if it would have more than 100 unfinished ancestors", { tags: "slow" }, () =>
  withQueue({}, async (queue) => {
    queue.work(
      async (depth, run) => {
        if (depth > 100) return "too deep";
        const child = await run.startChild("next", numbers(), depth + 1).catch(String);
        return typeof child === "string" ? [depth, child] : run.waitForChild(child);
      },
      { steps: ["next"] },
    );
    const deepest = await queue.waitFor(await queue.add(0));
    expect(deepest).toEqual([100, expect.stringContaining("at most 100 levels")]);
  }),
);

it("jobs that each start their successor as a child and complete are not nested", () => {
  lowerLimits(queueLimits, { ancestors: 3 });
  return withQueue({}, async (queue, cluster) => {
    queue.work(
      async (left, run) => void (left > 0 && (await run.startChild("next", numbers(), left - 1))),
      { steps: ["next"] },
    );
    await queue.add(9);
    await cluster.sleep(2_000);
    expect((await queue.status()).totals).toMatchObject({ completed: 10 });
  });
});

it("a distant descendant does not start while a cancellation is on its way to it", {
  tags: "slow",
}, () => {
  lowerLimits(queueLimits, { batchJobs: 2 });
  return withFamily({}, async ({ cluster, parents, children, Children }) => {
    await children.pause();
    children.work(hang);
    parents.work(
      async (left, run) => {
        const queue = left > 0 ? numbers() : Children;
        await run.waitForChild(await run.startChild("next", queue, left - 1, { id: `${left}` }));
      },
      { steps: ["next"] },
    );
    const root = await parents.add(40);
    await cluster.sleep(3_000);
    await Promise.all([parents.cancel(root.id), children.resume()]);
    await cluster.sleep(1_000);
    expect(await children.get("0")).toMatchObject({ state: "cancelled", attempt: 0 });
  });
});

it("a child does not start if its parent's queue was the last of many to be dropped", () => {
  lowerLimits(queueLimits, { batchJobs: 2 });
  return withFamily({}, async ({ cluster, node, children, Children }) => {
    await children.pause();
    children.work(hang);
    const names = [..."abcdef"];
    for (const id of names) {
      const queue = await node.open(defineQueue(id, { schema: z.number() }));
      const worker = queue.work(
        async (n, run) => run.waitForChild(await run.startChild("only", Children, n, { id })),
        { steps: ["only"] },
      );
      await queue.add(0);
      await cluster.sleep(200);
      await worker.close();
    }
    await Promise.all(names.toReversed().map((name) => node.data.drop(name)));
    await children.resume();
    await cluster.sleep(1_000);
    expect(await children.get("a")).toMatchObject({ state: "cancelled", attempt: 0 });
  });
});

const forgetful = { retain: { jobs: 0 }, duplicateWindowMs: 3_600_000, retainFailed: { jobs: 0 } };

it.each<[string, unknown, NumberOptions, (family: Family) => unknown]>([
  ["completes", 42, {}, ({ children }) => children.work((n) => 2 * n)],
  ["completes and is not retained", 42, forgetful, ({ children }) => children.work((n) => 2 * n)],
  ["fails", "JOB_FAILED", {}, ({ children }) => children.work(refuse)],
  ["fails and is not retained", "JOB_FAILED", forgetful, ({ children }) => children.work(refuse)],
  [
    "times out",
    "JOB_FAILED",
    { timeoutMs: 100, retry: { attempts: 1 } },
    ({ children }) => children.work(hang),
  ],
  [
    "loses five workers",
    "JOB_FAILED",
    {},
    async ({ cluster, Children }) => {
      for (let lost = 0; lost < 5; lost++) {
        const node = await cluster.client();
        const worker = (await node.open(Children)).work(hang);
        await cluster.until(() => worker.running === 1);
        cluster.kill(node);
      }
    },
  ],
  ["is cancelled", "JOB_CANCELLED", {}, ({ children }) => children.cancel("child")],
  [
    "is replaced",
    "JOB_CANCELLED",
    {},
    ({ children }) => children.add(1, { id: "child", replace: true }),
  ],
  ["is removed", "NOT_FOUND", {}, ({ children }) => children.remove("child")],
  ["loses its queue", "NOT_FOUND", {}, ({ node }) => node.data.drop("children")],
])("a sleeping parent hears of a child that %s", (_, outcome, options, end) =>
  withFamily(options, async (family) => {
    const { parents, Children, until } = family;
    parents.work(
      async (n, run) =>
        outcomeOf(run.waitForChild(await run.startChild("double", Children, n, { id: "child" }))),
      { steps: ["double"] },
    );
    const job = await parents.add(21);
    await until(job.id, "sleeping");
    await end(family);
    expect(await parents.waitFor(job)).toBe(outcome);
  }),
);

it(
  "a parent gets the result of a child whose retention ended before the parent asked",
  { tags: "slow" },
  () =>
    withFamily({ retain: { forMs: 1_000 } }, async ({ parents, children, Children }) => {
      children.work((n) => 2 * n);
      parents.work(
        async (n, run) => {
          const child = await run.startChild("double", Children, n);
          await run.sleep("long", 60_000);
          return [await children.get(child.id), await run.waitForChild(child)];
        },
        { steps: ["double", "long"] },
      );
      expect(await parents.waitFor(await parents.add(21))).toEqual([undefined, 42]);
    }),
);

it("a parent that is busy with a step hears of its child without being resumed", () =>
  withFamily({}, async ({ parents, children, Children }) => {
    children.work((n) => 2 * n);
    let runs = 0;
    parents.work(
      async (n, run) => {
        runs++;
        const result = run
          .startChild("double", Children, n)
          .then((child) => run.waitForChild(child));
        return run.step("busy", () => result);
      },
      { steps: ["double", "busy"] },
    );
    expect(await parents.waitFor(await parents.add(21))).toBe(42);
    expect(runs).toBe(1);
  }));

it(
  "a child's failure makes its parent a dead letter at once, and cancels its siblings",
  { tags: "slow" },
  () =>
    withFamily({}, async ({ parents, children, Children }) => {
      let isBroken = true;
      const started: number[] = [];
      children.work((n) => {
        started.push(n);
        return n === 1 && isBroken ? refuse() : n;
      });
      parents.work(
        async (_, run) => {
          const all = await Promise.all(
            [0, 1, 2].map((n) =>
              run.startChild(`part ${n}`, Children, n, { id: `part ${n}`, delayMs: n * 1_000 }),
            ),
          );
          return Promise.all(all.map((child) => run.waitForChild(child)));
        },
        { steps: ["part *"] },
      );
      const job = await parents.add(0);
      await expect(parents.waitFor(job)).rejects.toThrow(/"part 1".*out of paper/);
      expect(await parents.get(job.id)).toMatchObject({ state: "failed", failures: 1 });
      expect(await children.counts()).toMatchObject({ completed: 1, failed: 1, cancelled: 1 });

      isBroken = false;
      await parents.retry(job.id);
      expect(await parents.waitFor(job.id)).toEqual([0, 1, 2]);
      expect(started).toEqual([0, 1, 1, 2]);
    }),
);

it("a retried parent takes the result of a child that was retried before it", () =>
  withFamily({}, async ({ parents, children, Children }) => {
    children.work((n, run) => (run.attempt === 1 ? refuse() : n + run.attempt));
    parents.work(
      async (n, run) =>
        run.waitForChild(await run.startChild("only", Children, n, { id: "child" })),
      { steps: ["only"] },
    );
    const job = await parents.add(10);
    expect(await outcomeOf(parents.waitFor(job))).toBe("JOB_FAILED");
    await children.retry("child");
    await children.waitFor("child");
    expect(await parents.get(job.id)).toMatchObject({ state: "failed" });
    await parents.retry(job.id);
    expect(await parents.waitFor(job.id)).toBe(12);
  }));

it.each([
  ["has completed", true],
  ["waits for another parent", false],
])("a child is refused if a job with its id %s", (_, hasWorker) =>
  withFamily({}, async ({ parents, children, Children, until }) => {
    if (hasWorker) children.work((n) => n);
    parents.work(
      (n, run) =>
        outcomeOf(
          run
            .startChild("only", Children, n, { id: "same" })
            .then((child) => run.waitForChild(child)),
        ),
      { steps: ["only"] },
    );
    const first = await parents.add(1);
    await until(first.id, hasWorker ? "completed" : "sleeping");
    expect(await parents.waitFor(await parents.add(2))).toBe("ALREADY_EXISTS");
    children.work((n) => n);
    expect(await parents.waitFor(first)).toBe(1);
  }),
);

it("a parent that was replaced replaces its child with a fixed id", () =>
  withFamily({}, async ({ parents, children, Children, until }) => {
    parents.work(
      async (n, run) =>
        run.waitForChild(await run.startChild("only", Children, n, { id: `of ${run.id}` })),
      { steps: ["only"] },
    );
    await parents.add(1, { id: "root" });
    await until("root", "sleeping");
    await parents.add(2, { id: "root", replace: true });
    children.work((n) => n);
    expect(await parents.waitFor("root")).toBe(2);
    expect(await parents.waitFor(await parents.add(3, { id: "root", replace: true }))).toBe(3);
  }));

it("a parent does not replace a child that its completed predecessor has left running", () =>
  withFamily({}, async ({ parents, children, Children }) => {
    parents.work((n, run) => outcomeOf(run.startChild("only", Children, n, { id: "child" })), {
      steps: ["only"],
    });
    await parents.waitFor(await parents.add(1, { id: "root" }));
    const again = await parents.add(2, { id: "root", replace: true });
    expect(await parents.waitFor(again)).toBe("REJECTED");
    expect(await children.get("child")).toMatchObject({ value: 1, state: "waiting" });
  }));

it("a child cannot add its next round until its parent has completed", () =>
  withFamily({}, async ({ cluster, parents, children, Children }) => {
    children.work(
      async (round, run) => {
        if (round === 1) return "last round";
        await run.sleep("pause", 1_000);
        const next = run.step(
          "next",
          (step) =>
            step.transaction((tx) => tx.open(Children).add(1, { id: run.id, replace: true })),
          { retry: { attempts: 1 } },
        );
        return next.catch((error: Error) => error.message);
      },
      { steps: ["pause", "next"] },
    );
    parents.work(
      async (waits, run) => {
        const child = await run.startChild("rounds", Children, 0, { id: `child ${waits}` });
        return waits ? run.waitForChild(child) : "left";
      },
      { steps: ["rounds"] },
    );
    expect(await parents.waitFor(await parents.add(1))).toMatch(/a child for each round/);
    await parents.waitFor(await parents.add(0));
    await cluster.sleep(2_000);
    expect(await children.get("child 0")).toMatchObject({ result: "last round" });
    expect(await children.get("child 1")).toMatchObject({ value: 0, state: "completed" });
  }));

it("a child with its parent's key is refused in the same queue, and only there", () =>
  withFamily({}, async ({ parents, Children }) => {
    parents.work(
      async (n, run) => [
        await outcomeOf(run.startChild("here", numbers(), n, { key: "ann" })),
        (await run.startChild("there", Children, n, { key: "ann" })).queue,
      ],
      { steps: ["here", "there"] },
    );
    const job = await parents.add(1, { key: "ann" });
    expect(await parents.waitFor(job)).toEqual(["INVALID_VALUE", "children"]);
  }));

it("a child may have its parent's key if keys have no limit", () =>
  withQueue({ perKey: { concurrency: Number.POSITIVE_INFINITY } }, async (queue) => {
    queue.work(
      async (n, run) =>
        n === 0
          ? "leaf"
          : run.waitForChild(await run.startChild("c", numbers(), 0, { key: "ann" })),
      { steps: ["c"] },
    );
    expect(await queue.waitFor(await queue.add(1, { key: "ann" }))).toBe("leaf");
  }));

it("a parent starts its child in a later attempt if the child's queue refuses it", () =>
  withFamily({}, async ({ parents, children, Children, until }) => {
    children.work((n) => n);
    await children.drain();
    parents.work(async (n, run) => run.waitForChild(await run.startChild("only", Children, n)), {
      steps: ["only"],
    });
    const job = await parents.add(7);
    await until(job.id, "delayed");
    await children.resume();
    expect(await parents.waitFor(job)).toBe(7);
  }));

it("a refusal that the handler has acted on stands, until a retry of the job that it has ended", () =>
  withFamily({}, async ({ parents, children, Children, until }) => {
    children.work((n) => n);
    await children.drain();
    const seen: unknown[] = [];
    parents.work(
      async (n, run) => {
        try {
          return await run.waitForChild(await run.startChild("only", Children, n));
        } catch (error) {
          seen.push(isMosaikError(error) && [error.code, error.data["reason"], error.message]);
          await run.sleep("fallback", 11_000);
          throw error;
        }
      },
      { steps: ["only", "fallback"] },
    );
    const job = await parents.add(7);
    await until(job.id, "sleeping");
    await children.resume();
    await expect(parents.waitFor(job)).rejects.toThrow(/draining/);
    expect(seen).toEqual([["REJECTED", "draining", expect.any(String)], seen[0]]);
    expect(await children.counts()).toMatchObject({ completed: 0 });
    await parents.retry(job.id);
    expect(await parents.waitFor(job.id)).toBe(7);
  }));

it.each<[string, (family: Family) => Promise<unknown>]>([
  ["is cancelled", ({ parents }) => parents.cancel("root")],
  ["is removed", ({ parents }) => parents.remove("root")],
  ["loses its queue", ({ node }) => node.data.drop("jobs")],
])("a parent that %s cancels its descendants", { tags: "slow" }, (_, end) =>
  withFamily({}, async (family) => {
    const { cluster, parents, children, Children } = family;
    const descend = async (depth: number, run: JobRun<"long" | "next">) => {
      if (depth === 0) return run.sleep("long", 1e9);
      return run.waitForChild(await run.startChild("next", Children, depth - 1));
    };
    parents.work(descend, { steps: ["long", "next"] });
    children.work(descend, { steps: ["long", "next"] });
    await children.add(0, { id: "unrelated" });
    await parents.add(4, { id: "root" });
    while ((await children.counts()).sleeping < 5) await cluster.sleep(20);
    await end(family);
    await cluster.sleep(1_000);
    expect(await children.counts()).toMatchObject({ sleeping: 1, cancelled: 4, failed: 0 });
  }),
);

it(
  "one write cancels at most 256 children, and later writes cancel the rest",
  { tags: "slow" },
  () =>
    withFamily({}, async ({ cluster, parents, children, Children, until }) => {
      parents.work(
        async (count, run) => {
          await Promise.all(
            Array.from({ length: count }, (_, n) => run.startChild(`${n}`, Children, n)),
          );
          await run.sleep("long", 1e9);
        },
        { steps: ["*"] },
      );
      const job = await parents.add(600);
      await until(job.id, "sleeping");
      await parents.cancel(job.id);
      await cluster.sleep(1_000);
      const cancelled: number[] = [];
      for await (const { version } of children.jobs("cancelled")) cancelled.push(version);
      const writes = [...Map.groupBy(cancelled, (version) => version).values()];
      expect(writes.map(({ length }) => length)).toEqual([256, 256, 88]);
      // The later writes leave the parent alone, so its watchers see it end once.
      expect((await parents.get(job.id))?.version).toBe(Math.min(...cancelled));
    }),
);

it.each<[string, (family: Family) => Promise<unknown>]>([
  ["is cancelled", ({ parents }) => parents.cancel("root")],
  ["loses its queue", ({ node }) => node.data.drop("jobs")],
])("none of the many waiting children of a parent that %s starts", { tags: "slow" }, (_, end) =>
  withFamily({}, async (family) => {
    const { cluster, parents, children, Children, until } = family;
    parents.work(
      async (count, run) => {
        await Promise.all(
          Array.from({ length: count }, (_, n) =>
            run.startChild(`${n}`, Children, n, { key: "a" }),
          ),
        );
        await run.sleep("long", 1e9);
      },
      { steps: ["*"] },
    );
    await parents.add(300, { id: "root" });
    await until("root", "sleeping");
    await children.add(-1, { key: "a" });
    const started: number[] = [];
    children.work((n) => started.push(n) && hang(), { concurrency: 5 });
    await cluster.until(() => started.length === 1);
    await end(family);
    await cluster.sleep(16_000); // the handler that hangs keeps the key for a lease period
    expect(started).toEqual([0, -1]);
    expect(await children.counts()).toMatchObject({ cancelled: 300, running: 1 });
    for await (const { value, attempt } of children.jobs("cancelled"))
      expect([value, attempt]).toEqual([value, Number(value === 0)]);
  }),
);

it(
  "a parent hears of more children in a dropped queue than one write visits",
  { tags: "slow" },
  () =>
    withFamily({}, async ({ node, parents, Children, until }) => {
      parents.work(
        async (count, run) => {
          const all = Array.from({ length: count }, async (_, n) =>
            outcomeOf(run.waitForChild(await run.startChild(`${n}`, Children, n))),
          );
          return [...new Set(await Promise.all(all))];
        },
        { steps: ["*"] },
      );
      const job = await parents.add(300);
      await until(job.id, "sleeping");
      await node.data.drop("children");
      expect(await parents.waitFor(job)).toEqual(["NOT_FOUND"]);
    }),
);

it("dropping a queue has a budget, of which unrelated queues take nothing", { tags: "slow" }, () =>
  withFamily({}, async ({ node, parents, Children, until }) => {
    for (let at = 0; at < 50; at++)
      await node.open(defineQueue(`other.${at}`, { schema: z.number() }));
    parents.work(
      async (n, run) => outcomeOf(run.waitForChild(await run.startChild("only", Children, n))),
      { steps: ["only"] },
    );
    const job = await parents.add(1);
    await until(job.id, "sleeping");
    const { request } = budgets;
    onTestFinished(() => void Object.assign(budgets, { request }));
    budgets.request = 20;
    expect(await outcomeOf(node.data.drop("children"))).toBe("TOO_LARGE");
    budgets.request = 200;
    await node.data.drop("children");
    expect(await parents.waitFor(job)).toBe("NOT_FOUND");
  }),
);

it("the child of a completed parent goes on, also after the parent is removed", () =>
  withFamily({}, async ({ parents, children, Children }) => {
    parents.work(
      async (n, run) => (await run.startChild("later", Children, n, { id: "child" })).id,
      { steps: ["later"] },
    );
    const job = await parents.add(5);
    await parents.waitFor(job);
    await parents.remove(job.id);
    children.work((n) => n);
    expect(await children.waitFor("child")).toBe(5);
  }));

it("parents and children leave no entries behind", () =>
  withFamily(forgetful, async ({ cluster, node, parents, children, Children, until }) => {
    const workers = [
      children.work((n) => n),
      parents.work(
        async (n, run) => {
          await run.waitForChild(await run.startChild("quick", Children, n));
          await run.waitForChild(await run.startChild("slow", Children, n, { delayMs: 1e9 }));
        },
        { steps: ["quick", "slow"] },
      ),
    ];
    await parents.add(1, { id: "root" });
    await cluster.sleep(1_000);
    await until("root", "sleeping");
    await parents.remove("root");
    for (const worker of workers) await worker.close();
    await cluster.sleep(1_000);
    // What is left of each queue is its head and, at most, its timer.
    for (const { name } of await node.data.list())
      expect(await entriesOf(node, name)).toBeLessThanOrEqual(2);
  }));

it("a parent outlasts its worker and the leader while it waits", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const leader = leaderOf(await cluster.dataNodes());
    const handler = async (n: number, run: JobRun<"only">) =>
      n === 0
        ? "child"
        : run.waitForChild(await run.startChild("only", numbers(), 0, { delayMs: 5_000 }));
    const doomed = await cluster.client();
    (await doomed.open(numbers())).work(handler, { steps: ["only"] });
    const queue = await (await cluster.client()).open(numbers());
    const job = await queue.add(1);
    while ((await queue.counts()).delayed === 0) await cluster.sleep(1);
    cluster.kill(doomed);
    cluster.kill(leader);
    queue.work(handler, { steps: ["only"] });
    expect(await queue.waitFor(job)).toBe("child");
    expect(await queue.counts()).toMatchObject({ completed: 2, delayed: 0 });
  }),
);

it(
  "a retry runs all failed children again that the parent's error leads to",
  { tags: "slow" },
  () =>
    withFamily({}, async ({ parents, children, Children, until }) => {
      let isBroken = true;
      children.work((n) => (isBroken ? refuse() : n));
      parents.work(
        async (_, run) => {
          const started = await Promise.all([1, 2].map((n) => run.startChild(`${n}`, Children, n)));
          const ends = await Promise.allSettled(started.map((child) => run.waitForChild(child)));
          await run.step("report", () => {});
          const errors = ends.flatMap((end) => (end.status === "rejected" ? [end.reason] : []));
          if (errors.length === 0) return "all done";
          throw new PermanentError("some have failed", { cause: new AggregateError(errors) });
        },
        { steps: ["*"] },
      );
      const job = await parents.add(0);
      await until(job.id, "failed");
      isBroken = false;
      await parents.retry(job.id);
      expect(await parents.waitFor(job)).toBe("all done");
    }),
);

it(
  "a parent that is retried while its child is undoing its steps gets a fresh run of that child",
  { tags: "slow" },
  () =>
    withFamily({}, async ({ cluster, parents, children, Children, until }) => {
      const effects: string[] = [];
      let isBroken = true;
      children.work(
        async (_, run) => {
          await run.step("book", () => void effects.push("book"), {
            compensate: async () => {
              await cluster.sleep(2_000);
              effects.push("undo");
            },
          });
          await run.sleep("hold", 5_000);
          return "booked";
        },
        { steps: ["book", "hold"] },
      );
      parents.work(
        async (_, run) => {
          const child = await run.startChild("child", Children, 1);
          await run.sleep("pause", 500);
          await run.step("check", () => (isBroken ? refuse() : undefined));
          return run.waitForChild(child);
        },
        { steps: ["child", "pause", "check"] },
      );
      const job = await parents.add(0);
      await until(job.id, "failed");
      isBroken = false;
      await parents.retry(job.id);
      expect(effects).toEqual(["book"]);
      expect(await outcomeOf(parents.waitFor(job))).toBe("booked");
      expect(effects).toEqual(["book", "undo", "book"]);
    }),
);
