// What becomes of work that throws while its node shuts down, as it does if the signal has ended its child process.
import { describe, expect, it } from "vitest";
import { z } from "zod";
import {
  defineEventLog,
  defineQueue,
  type JobOptions,
  type Node,
  PermanentError,
  RetryLaterError,
} from "../../src/index.ts";
import { Cluster } from "./cluster.ts";

const Jobs = defineQueue("jobs", { schema: z.number() });
const Events = defineEventLog("events", { schema: z.number() });
const retry = { attempts: 1 };

interface Scene {
  readonly cluster: Cluster;
  /** A data node that stays. */
  readonly other: Node;
  /** The node that shuts down. A hook keeps it working as usual for the first five seconds of that. */
  readonly node: Node;
}

function inScene(run: (scene: Scene) => Promise<void>): Promise<void> {
  const cluster = new Cluster(1);
  const play = async () => {
    const other = await cluster.start({ data: "memory", founders: 1 });
    const node = await cluster.start();
    node.beforeClose(() => cluster.world.sleep(5_000));
    await run({ cluster, other, node });
  };
  return cluster.world.settle(play());
}

type Handle = (run: { readonly attempt: number }) => unknown;

/** Each kind gives a node a handler, and one attempt for each piece of work. `add` adds two pieces. */
const kinds: Record<
  string,
  { work(node: Node, handle: Handle): unknown; add(node: Node): unknown }
> = {
  job: {
    work: async (node, handle) => (await node.open(Jobs)).work((_, run) => handle(run)),
    add: async (node) => {
      for (const n of [1, 2]) await (await node.open(Jobs)).add(n, { retry });
    },
  },
  step: {
    work: async (node, handle) =>
      (await node.open(Jobs)).work((_, run) => run.step("render", handle, { retry })),
    add: async (node) => {
      for (const n of [1, 2]) await (await node.open(Jobs)).add(n);
    },
  },
  event: {
    work: async (node, handle) =>
      (await node.open(Events)).work("group", async (_, run) => void (await handle(run)), {
        retry,
      }),
    add: async (node) => {
      for (const n of [1, 2]) await (await node.open(Events)).append(n);
    },
  },
};

const shutdowns = {
  closes: (node: Node) => node.close(),
  terminates: (node: Node) => node["~termination"].advance("leave", 25_000),
};

/** A handler whose first call lasts until `interrupt()`, which makes it throw and shuts its node down. */
function interruptible({ cluster, node }: Scene, error: Error = new Error("killed")) {
  const child = Promise.withResolvers<void>();
  let starts = 0;
  return {
    starts: () => starts,
    handle: () => (++starts === 1 ? child.promise : undefined),
    interrupt: async (shutDown = shutdowns.closes, first: "signal" | "error" = "signal") => {
      await cluster.until(() => starts > 0);
      child.reject(error);
      // The error has reached the worker by the next turn.
      if (first === "error") await new Promise<void>((go) => cluster.world.clock().soon(go));
      await shutDown(node);
    },
  };
}

describe.each([
  ["closes", "signal"],
  ["terminates", "error"],
] as const)("if a node %s, and sees the %s first", (shutdown, first) => {
  it.each(Object.entries(kinds))("a %s costs no attempt, and its worker stops", (_, kind) =>
    inScene(async (scene) => {
      const { handle, interrupt, starts } = interruptible(scene);
      await kind.work(scene.node, handle);
      await kind.add(scene.other);
      await interrupt(shutdowns[shutdown], first);
      const attempts: number[] = [];
      await kind.work(scene.other, ({ attempt }) => void attempts.push(attempt));
      await scene.cluster.world.sleep(2_000);
      expect([starts(), attempts]).toEqual([1, [1, 1]]);
      expect(scene.cluster.lines.map(({ message }) => message).join()).not.toMatch(/fail|lost/);
    }),
  );

  it.each([
    ["retry", new Error("killed"), [2]],
    ["skip", new Error("killed"), []],
    ["retry", new PermanentError("no such database"), []],
  ] as const)(
    "a scheduled run with %s and %s has the further attempts %j",
    { tags: "slow" },
    (interrupted, error, then) =>
      inScene(async (scene) => {
        const { handle, interrupt, starts } = interruptible(scene, error);
        const times = { everyMs: 20_000 };
        void scene.node.schedule("dump", times, handle, { interrupted });
        await interrupt(shutdowns[shutdown], first);
        const attempts: number[] = [];
        void scene.other.schedule("dump", times, ({ attempt }) => attempts.push(attempt), {
          interrupted,
        });
        await scene.cluster.world.sleep(2_000);
        expect([starts(), attempts]).toEqual([1, then]);
      }),
  );
});

it.each<[string, Error, JobOptions, object]>([
  ['interrupted: "fail"', new Error("killed"), { interrupted: "fail" }, { state: "failed" }],
  ["a PermanentError", new PermanentError("no such video"), {}, { state: "failed" }],
  [
    "a RetryLaterError",
    new RetryLaterError("busy", { delayMs: 60_000 }),
    {},
    { state: "delayed", failures: 0, postponements: 1 },
  ],
])("%s keeps its meaning for jobs and steps during a shutdown", async (_, error, options, job) => {
  for (const kind of error instanceof RetryLaterError ? ["job"] : ["job", "step"]) {
    await inScene(async (scene) => {
      const { handle, interrupt } = interruptible(scene, error);
      await kinds[kind]?.work(scene.node, handle);
      const jobs = await scene.other.open(Jobs);
      const { id } = await jobs.add(1, { retry, ...options });
      await interrupt();
      await kinds[kind]?.work(scene.other, () => {});
      await scene.cluster.world.sleep(2_000);
      expect(await jobs.get(id), kind).toMatchObject(job);
    });
  }
});

it("a job or a step that exceeds its timeoutMs during a shutdown has failed", () =>
  inScene(async ({ cluster, node, other }) => {
    const limits = { retry, timeoutMs: 1_000 };
    const slow = () => cluster.world.sleep(2_000);
    (await node.open(Jobs)).work((n, run) => (n === 1 ? slow() : run.step("slow", slow, limits)), {
      concurrency: 2,
    });
    const jobs = await other.open(Jobs);
    await jobs.add(1, limits);
    await jobs.add(2);
    await cluster.world.sleep(500);
    await node.close();
    expect(await jobs.counts()).toMatchObject({ failed: 2 });
  }));
