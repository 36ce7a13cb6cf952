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
  return cluster.world.settle(play(), { withinMs: 180_000 });
}

type Handle = (run: { readonly attempt: number }, piece: number) => unknown;

const upTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

/** Each kind gives a node a handler, and one attempt for each piece of work. `add` adds the pieces from 1 to `count`. */
const kinds: Record<
  string,
  { work(node: Node, handle: Handle): unknown; add(node: Node, count: number): unknown }
> = {
  job: {
    work: async (node, handle) =>
      (await node.open(Jobs)).work((n, run) => handle(run, n), { steps: ["*"] }),
    add: async (node, count) => {
      for (const n of upTo(count)) await (await node.open(Jobs)).add(n, { retry });
    },
  },
  step: {
    work: async (node, handle) =>
      (await node.open(Jobs)).work(
        async (n, run) => {
          await run.step("fetch", () => {});
          await run.step("render", (step) => handle(step, n), { retry });
        },
        { steps: ["fetch", "render"] },
      ),
    add: async (node, count) => {
      for (const n of upTo(count)) await (await node.open(Jobs)).add(n);
    },
  },
  event: {
    work: async (node, handle) =>
      (await node.open(Events)).work("group", async (n, run) => void (await handle(run, n)), {
        retry,
      }),
    add: async (node, count) => {
      for (const n of upTo(count)) await (await node.open(Events)).append(n);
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
  it.each(Object.entries(kinds))("a %s costs no attempt, and its worker goes on", (_, kind) =>
    inScene(async (scene) => {
      const { handle, interrupt } = interruptible(scene);
      const runs: string[] = [];
      await kind.work(scene.node, ({ attempt }, piece) => {
        runs.push(`${piece} at attempt ${attempt}`);
        return handle();
      });
      await kind.add(scene.other, 2);
      await interrupt(shutdowns[shutdown], first);
      expect(runs.sort()).toEqual(["1 at attempt 1", "1 at attempt 1", "2 at attempt 1"]);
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

/** Throws for the pieces that `isBroken` selects, and notes the piece of each call. */
function failing(isBroken: (piece: number) => boolean = () => true) {
  const calls: number[] = [];
  const handle = (_: unknown, piece: number) => {
    calls.push(piece);
    if (isBroken(piece)) throw new Error("the browser has closed");
  };
  return { calls, handle, callsOf: (piece: number) => calls.filter((n) => n === piece).length };
}

describe.each(Object.entries(kinds))("while a node drains, the worker of a %s", (_, kind) => {
  /** Adds pieces during a shutdown. Resolves with those that the next worker gets, each at its first attempt. */
  async function drain({ cluster, node, other }: Scene, handle: Handle, count: number) {
    await kind.work(node, handle);
    node.beforeClose(() => cluster.world.sleep(10_000));
    await cluster.world.sleep(500);
    await Promise.all([node.close(), kind.add(other, count)]);
    const left: number[] = [];
    await kind.work(other, ({ attempt }, piece) => void (attempt === 1 && left.push(piece)));
    await cluster.world.sleep(6_000);
    expect(cluster.lines.map(({ message }) => message).join()).not.toMatch(/fail|lost|stopped/);
    return left.sort();
  }

  it("stops when three different pieces have thrown in a row", () =>
    inScene(async (scene) => {
      const { calls, handle } = failing();
      expect(await drain(scene, handle, 5)).toEqual(upTo(5));
      expect(calls).toEqual([1, 2, 3]);
    }));

  it("runs no piece after its third throw, and goes on with the others", () =>
    inScene(async (scene) => {
      const { callsOf, handle } = failing((piece) => piece <= 2);
      const late = scene.cluster.world.sleep(8_000).then(async () => {
        await (await scene.other.open(Jobs)).add(3);
        await (await scene.other.open(Events)).append(3);
      });
      expect(await drain(scene, handle, 2)).toEqual([1, 2]);
      await late;
      expect(upTo(3).map(callsOf)).toEqual([3, 3, 1]);
    }));

  it("goes on if successes come between the errors", () =>
    inScene(async (scene) => {
      const { callsOf, handle } = failing((piece) => piece % 2 === 1 && callsOf(piece) === 1);
      expect(await drain(scene, handle, 8)).toEqual([]);
      expect(upTo(8).map(callsOf)).toEqual([2, 1, 2, 1, 2, 1, 2, 1]);
    }));
});

it("a step that works again keeps its worker going, although no workflow ends", () =>
  inScene(async ({ cluster, node, other }) => {
    const { callsOf, handle } = failing((piece) => piece % 2 === 1 && callsOf(piece) === 1);
    (await node.open(Jobs)).work(
      async (n, run) => {
        await run.step("render", (step) => handle(step, n));
        await run.sleep("until tomorrow", 86_400_000);
      },
      { steps: ["render", "until tomorrow"] },
    );
    await cluster.world.sleep(500);
    await Promise.all([node.close(), kinds["step"]?.add(other, 10)]);
    expect(upTo(10).map(callsOf)).toEqual([2, 1, 2, 1, 2, 1, 2, 1, 2, 1]);
  }));

it("a step does not run after its third throw, even while another step keeps its run going", () =>
  inScene(async ({ cluster, node, other }) => {
    const { calls, handle } = failing();
    (await node.open(Jobs)).work(
      (n, run) =>
        Promise.all([
          run.step("upload", () => cluster.world.sleep(8_000)),
          run.step("render", (step) => handle(step, n)),
        ]),
      { steps: ["upload", "render"] },
    );
    await cluster.world.sleep(500);
    await Promise.all([node.close(), kinds["step"]?.add(other, 1)]);
    expect(calls).toEqual([1, 1, 1]);
  }));

it('a job with interrupted: "fail" spends only one attempt on a shutdown', () =>
  inScene(async ({ cluster, node, other }) => {
    await kinds["job"]?.work(node, failing().handle);
    const jobs = await other.open(Jobs);
    await cluster.world.sleep(500);
    const options = { interrupted: "fail", retry: { attempts: 2, backoffMs: 100 } } as const;
    const [job] = await Promise.all([jobs.add(1, options), node.close()]);
    jobs.work(() => {});
    await jobs.waitFor(job);
    expect(await jobs.get(job)).toMatchObject({ attempt: 2, failures: 1 });
  }));

describe("if a handler closes its own node", () => {
  it.each(["job", "step"])("a %s that always throws becomes a dead letter", (kind) =>
    inScene(async ({ cluster, other }) => {
      const jobs = await other.open(Jobs);
      const twice = { retry: { attempts: 2 } };
      const job = await jobs.add(1, twice);
      for (const _ of upTo(2)) {
        const node = await cluster.start();
        const build = async () => {
          void node.close();
          await cluster.world.sleep(2_000);
          throw new Error("the compiler has failed");
        };
        (await node.open(Jobs)).work(
          (_, run) => (kind === "job" ? build() : run.step("build", build, twice)),
          { steps: ["build"] },
        );
        await cluster.until(() => node.closing.aborted);
        await node.close();
      }
      // The failure of a step reaches its handler in the next replay.
      jobs.work((_, run) => run.step("build", () => {}), { steps: ["build"] });
      await expect(jobs.waitFor(job)).rejects.toMatchObject({ code: "JOB_FAILED" });
    }),
  );

  it.each([
    ["only that handler's error counts", false, [1, 0]],
    ["a signal still excuses its error", true, [0, 0]],
  ])("%s", (_, isSignalled, failures) =>
    inScene(async ({ cluster, node, other }) => {
      const jobs = await other.open(Jobs);
      const added = [await jobs.add(1, { retry }), await jobs.add(2, { retry })];
      const handle = async (n: number) => {
        await cluster.world.sleep(100 * n);
        void node.close();
        if (isSignalled) node["~termination"].announce();
        await cluster.world.sleep(6_000);
        throw new Error("killed");
      };
      (await node.open(Jobs)).work(handle, { concurrency: 2 });
      await cluster.until(() => node.closing.aborted);
      await node.close();
      const stored = await Promise.all(added.map((job) => jobs.get(job)));
      expect(stored.map((job) => job?.failures)).toEqual(failures);
    }),
  );
});

describe("if SIGTERM is left to another listener", () => {
  it("a worker that stops for its errors stays stopped, and says why", () =>
    inScene(async ({ cluster, node, other }) => {
      const { calls, handle } = failing();
      const worker = (await node.open(Jobs)).work((n, run) => handle(run, n), { steps: ["*"] });
      node["~termination"].noteLeftSignal();
      await kinds["job"]?.add(other, 5);
      await cluster.world.sleep(130_000);
      expect(calls).toEqual([1, 2, 3]);
      expect(await (await other.open(Jobs)).counts()).toMatchObject({ waiting: 5, failed: 0 });
      const message = expect.stringMatching(/SIGTERM.*closeOnSignals/);
      expect(node.status.value.problems).toMatchObject([{ name: "worker.stopped", message }]);
      expect(cluster.lines).toContainEqual({ message, facts: { queue: "jobs" } });
      await worker.close();
      expect(node.status.value.problems).toEqual([]);
    }));

  it("errors count again after two minutes", () =>
    inScene(async ({ cluster, node, other }) => {
      const { calls, handle } = failing();
      await kinds["job"]?.work(node, handle);
      node["~termination"].noteLeftSignal();
      const jobs = await other.open(Jobs);
      const job = await jobs.add(1, { retry });
      await cluster.world.sleep(119_000);
      expect([calls.length, (await jobs.get(job))?.failures]).toEqual([3, 0]);
      await cluster.world.sleep(7_000);
      expect([calls.length, (await jobs.get(job))?.state]).toEqual([4, "failed"]);
    }));

  it("a schedule goes on after an error", () =>
    inScene(async ({ cluster, node }) => {
      const { calls, handle } = failing();
      node["~termination"].noteLeftSignal();
      const stop = new AbortController();
      void node.schedule("dump", { everyMs: 1_000 }, (run) => handle(run, 1), {
        signal: stop.signal,
      });
      await cluster.world.sleep(5_000);
      stop.abort();
      expect(calls.length).toBeGreaterThan(3);
    }));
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
      steps: ["slow"],
      concurrency: 2,
    });
    const jobs = await other.open(Jobs);
    await jobs.add(1, limits);
    await jobs.add(2);
    await cluster.world.sleep(500);
    await node.close();
    expect(await jobs.counts()).toMatchObject({ failed: 2 });
  }));
