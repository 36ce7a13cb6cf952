import { isMosaikError } from "@mosaik/primitives";
import { describe, expect, inject, it } from "vitest";
import { defineFunction, itemsOf, type ServeOptions } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Heavy = defineFunction("heavy");
/** Its input is how long the handler waits, in milliseconds. */
const Cheap = defineFunction<number, void>("cheap");

const timeoutMs = 2_000;
/** The calls of `Heavy` that fit into a second. */
const capacity = 40;

/** The process of a server, which runs no timers and reads nothing while it has work to compute. */
class Process {
  readonly #cluster: Cluster;
  readonly node: Node;
  #busyUntil = 0;
  #tasks = 0;

  constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.node = node;
  }

  /** Computes after all the work that is already waiting, in the same turn of the event loop. */
  async compute(ms: number): Promise<void> {
    const now = this.node.clock.monotonic();
    this.#busyUntil = Math.max(now, this.#busyUntil) + ms;
    if (this.#tasks++ === 0) this.#cluster.pause(this.node);
    await this.#cluster.sleep(this.#busyUntil - now);
    if (--this.#tasks === 0) this.#cluster.resume(this.node);
  }

  /** Waits for a timer, which cannot fire while the process computes. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.node.clock.after(ms, resolve));
  }

  /** The ordinary handler, which awaits a query and then computes. */
  readonly queryAndCompute = async (): Promise<void> => {
    await this.#cluster.sleep(12);
    await this.compute(1_000 / capacity);
  };

  /** Computes in long turns for a while, as a batch job in the same process would. */
  async keepBusy(turnMs: number, seconds: number): Promise<void> {
    for (let ms = 0; ms < seconds * 1_000; ms += turnMs + 12) {
      await this.compute(turnMs);
      await this.#cluster.sleep(12);
    }
  }
}

/** Resolves to `ok`, `refused` or the code of another error. */
async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return "ok";
  } catch (error) {
    if (!isMosaikError(error)) throw error;
    return JSON.stringify(error.data).includes("no-capacity") ? "refused" : error.code;
  }
}

const count = (outcomes: readonly string[], wanted: string): number =>
  outcomes.filter((outcome) => outcome === wanted).length;

async function start(cluster: Cluster, options: ServeOptions = {}) {
  const server = new Process(cluster, await cluster.node());
  const { functions } = await cluster.node();
  const served = server.node.functions.serve(Heavy, server.queryAndCompute, options);
  server.node.functions.serve(Cheap, (ms) => server.wait(ms));
  await Promise.all([functions.call(Heavy), functions.call(Cheap, 0)]);
  const random = cluster.world.random("arrivals");
  /** Begins calls at random times, whether or not the earlier calls have ended. */
  const offer = async (perSecond: number, seconds: number, call: () => Promise<string>) => {
    const outcomes: Promise<string>[] = [];
    while (outcomes.length < perSecond * seconds) {
      outcomes.push(call());
      await cluster.sleep((2_000 * random.next()) / perSecond);
    }
    return { outcomes: Promise.all(outcomes) };
  };
  const heavy = (ms = timeoutMs) => outcomeOf(functions.call(Heavy, undefined, { timeoutMs: ms }));
  const cheap = (waitMs = 1, ms = timeoutMs) =>
    outcomeOf(functions.call(Cheap, waitMs, { timeoutMs: ms }));
  /** Overloads `Heavy` until it has settled, and resolves to the goodput of the next ten seconds. */
  const goodputAt = async (load: number): Promise<number> => {
    await offer(load * capacity, 15, heavy);
    const { outcomes } = await offer(load * capacity, 10, heavy);
    return count(await outcomes, "ok") / 10 / capacity;
  };
  return { server, served, functions, offer, heavy, cheap, goodputAt };
}

const seeds = [1, 2, 3].slice(0, inject("seedsMax"));

describe.each(seeds)("a handler that computes after an await (seed %i)", (seed) => {
  const run = (test: (cluster: Cluster) => Promise<void>) => inCluster(test, { seed });

  it.each([1.2, 3])(
    "keeps answering at %d times its capacity, and recovers",
    { tags: "slow" },
    (load) =>
      run(async (cluster) => {
        const { goodputAt, offer, heavy } = await start(cluster);
        expect(await goodputAt(load)).toBeGreaterThanOrEqual(0.8);
        await offer(0.5 * capacity, 1, heavy);
        const burst = await Promise.all(Array.from({ length: capacity }, () => heavy()));
        expect(new Set(burst)).toEqual(new Set(["ok"]));
      }),
  );

  it("notices answers that leave too late, although their handlers have returned in time", () =>
    run(async (cluster) => {
      const { server, offer, heavy } = await start(cluster);
      void server.compute(0.4 * timeoutMs);
      const first = heavy();
      await cluster.sleep(0.4 * timeoutMs - 100);
      const burst = Array.from({ length: 1.4 * capacity }, () => heavy());
      const { outcomes } = await offer(1.1 * capacity, 6, heavy);
      expect(await first).toBe("UNKNOWN_OUTCOME");
      expect((await outcomes).slice(-2 * capacity)).not.toContain("UNKNOWN_OUTCOME");
      await Promise.all(burst);
    }));

  it("leaves room for a cheap function beside it", { tags: "slow" }, () =>
    run(async (cluster) => {
      const { goodputAt, offer, cheap } = await start(cluster);
      const goodput = goodputAt(3);
      await offer(30, 15, cheap);
      const { outcomes } = await offer(30, 9, cheap);
      expect(new Set(await outcomes)).toEqual(new Set(["ok"]));
      expect(await goodput).toBeGreaterThanOrEqual(0.8);
    }),
  );

  it(
    "takes patient calls and those of its own node, and tells the others the remedy",
    { tags: "slow" },
    () =>
      run(async (cluster) => {
        const { server, functions, offer, heavy } = await start(cluster);
        await offer(3 * capacity, 12, heavy);
        const load = offer(3 * capacity, 4, heavy);
        const own = () => outcomeOf(server.node.functions.call(Heavy, undefined, { timeoutMs }));
        const exempt = [offer(4, 3, own), offer(4, 3, () => heavy(5 * timeoutMs))];
        const calls = Array.from({ length: 30 }, () =>
          functions.call(Heavy, undefined, { timeoutMs }),
        );
        await expect(Promise.all(calls)).rejects.toThrow(/did not run.*set `maxConcurrent`/);
        for (const offered of exempt)
          expect(new Set(await (await offered).outcomes)).toEqual(new Set(["ok"]));
        await (await load).outcomes;
      }),
  );

  it(
    "sends the calls without a turn on to a handler that is less preferred",
    { tags: "slow" },
    () =>
      run(async (cluster) => {
        const { server, functions, offer } = await start(cluster);
        const spare = await cluster.node();
        spare.functions.serve(Heavy, () => {});
        await functions.call(Heavy, undefined, { peers: ({ peer }) => peer === spare.peer });
        const isServer = ({ peer }: { peer: string }) => peer === server.node.peer;
        // These calls have no other handler, so they fill the queue of the server.
        const load = () =>
          outcomeOf(functions.callAll(Heavy, undefined, { timeoutMs, peers: isServer }));
        await offer(3 * capacity, 12, load);
        const lasting = offer(3 * capacity, 2, load);
        const prefer = (info: { peer: string }) => (isServer(info) ? 0 : 1);
        const startedAt = cluster.world.elapsedMs;
        const calls = Array.from({ length: capacity }, () =>
          functions.call(Heavy, undefined, { timeoutMs, prefer }),
        );
        await Promise.all(calls);
        // They have waited for one turn of the server at most, whereas its queue takes more than half of the timeout.
        expect(cluster.world.elapsedMs - startedAt).toBeLessThan(0.4 * timeoutMs);
        await (await lasting).outcomes;
      }),
  );

  it("lets calls wait for a turn if the other handler keeps failing", { tags: "slow" }, () =>
    run(async (cluster) => {
      const { functions, offer, heavy } = await start(cluster);
      await (await offer(3 * capacity, 8, heavy)).outcomes;
      const broken = await cluster.node();
      broken.functions.serve(Heavy, () => Promise.reject(new Error("broken")));
      for (let left = 5; left > 0; left--) {
        const call = functions.call(Heavy, undefined, {
          peers: ({ peer }) => peer === broken.peer,
        });
        expect(await outcomeOf(call)).toBe("HANDLER_FAILED");
      }
      const burst = await Promise.all(Array.from({ length: capacity / 2 }, () => heavy()));
      expect(new Set(burst)).toEqual(new Set(["ok"]));
    }),
  );

  it("is refused nothing after one long pause, in which a call has missed its deadline", () =>
    run(async (cluster) => {
      const { server, offer, heavy } = await start(cluster);
      const missed = heavy();
      await cluster.sleep(8);
      const pause = server.compute(1.5 * timeoutMs);
      await cluster.sleep(1.1 * timeoutMs);
      const { outcomes } = await offer(0.7 * capacity, 6, heavy);
      await pause;
      expect(await missed).toBe("UNKNOWN_OUTCOME");
      expect(new Set(await outcomes)).toEqual(new Set(["ok"]));
    }));

  it("is refused nothing in a saturating closed loop, beside calls with a tiny timeout", () =>
    run(async (cluster) => {
      const { offer, heavy } = await start(cluster);
      const loop = async (): Promise<void> => {
        for (let left = 12; left > 0; left--) expect(await heavy()).toBe("ok");
      };
      await Promise.all([offer(2, 6, () => heavy(20)), ...Array.from({ length: 20 }, loop)]);
    }));
});

describe.each(seeds)("in a process that other work saturates (seed %i)", (seed) => {
  it.each([
    ["answers at once", 1, 800],
    ["waits for most of its timeout", 1_300, 150],
  ])("a handler that %s is refused nothing, although a fifth of its calls hang", (_, ms, turnMs) =>
    inCluster(
      async (cluster) => {
        const { server, offer, cheap } = await start(cluster);
        const busy = server.keepBusy(turnMs, 12);
        let calls = 0;
        const { outcomes } = await offer(50, 12, () => cheap(calls++ % 5 === 0 ? 2_500 : ms));
        expect(count(await outcomes, "ok")).toBe(480);
        expect(count(await outcomes, "refused")).toBe(0);
        await busy;
      },
      { seed },
    ),
  );
});

describe("a function whose calls keep missing their deadlines in a saturated process", () => {
  /** Makes a call every 200 ms that misses its deadline, and runs `test` once that has lasted. */
  async function whileMissing(
    cluster: Cluster,
    server: Process,
    miss: () => Promise<unknown>,
    test: () => Promise<void>,
  ): Promise<void> {
    const busy = server.keepBusy(800, 9);
    for (let left = 35; left > 0; left--) {
      void outcomeOf(miss());
      await cluster.sleep(200);
    }
    await test();
    await busy;
  }

  it.each([
    ["takes a sudden burst of cheap calls", {}],
    ["takes a sudden burst if it has maxConcurrent", { maxConcurrent: 1_000 }],
  ])("%s", (_, options) =>
    inCluster(async (cluster) => {
      const { server, functions } = await start(cluster);
      const Wait = defineFunction<number, void>("wait");
      server.node.functions.serve(Wait, (ms) => server.wait(ms), options);
      const call = (ms: number) => functions.call(Wait, ms, { timeoutMs });
      await whileMissing(
        cluster,
        server,
        () => call(2_100),
        async () => {
          const burst = await Promise.all(Array.from({ length: 50 }, () => outcomeOf(call(1))));
          expect(new Set(burst)).toEqual(new Set(["ok"]));
        },
      );
    }),
  );

  it("takes a sudden burst of streaming calls", () =>
    inCluster(async (cluster) => {
      const { server, functions } = await start(cluster);
      const Lines = defineFunction("lines", { output: itemsOf<string>() });
      let waitMs = 2_100;
      server.node.functions.serve(Lines, async function* () {
        await server.wait(waitMs);
        yield "line";
      });
      const read = async (): Promise<void> => {
        for await (const line of await functions.call(Lines, undefined, { timeoutMs }))
          expect(line).toBe("line");
      };
      await whileMissing(cluster, server, read, async () => {
        waitMs = 1;
        const burst = await Promise.all(Array.from({ length: 50 }, () => outcomeOf(read())));
        expect(new Set(burst)).toEqual(new Set(["ok"]));
      });
    }));
});

it("a handler that only waits gets its pace back after its database was slow in a saturated process", () =>
  inCluster(async (cluster) => {
    const { server, offer, cheap } = await start(cluster);
    const busy = server.keepBusy(800, 22);
    await offer(30, 10, () => cheap(2_100));
    await offer(30, 6, () => cheap(400));
    const { outcomes } = await offer(30, 5, () => cheap(400));
    expect(await outcomes).not.toContain("refused");
    await busy;
  }));

it("handlers that wait for each other's calls keep meeting in a saturated process", () =>
  inCluster(async (cluster) => {
    const { server, functions, offer } = await start(cluster);
    const Meet = defineFunction<boolean, void>("meet");
    let waiting: (() => void)[] = [];
    server.node.functions.serve(Meet, async (hangs) => {
      if (hangs) return server.wait(2_100);
      await new Promise<void>((resolve) => {
        if (waiting.push(resolve) < 15) return;
        for (const release of waiting) release();
        waiting = [];
      });
    });
    const call = (hangs: boolean) => outcomeOf(functions.call(Meet, hangs, { timeoutMs }));
    const others = [server.keepBusy(700, 10), offer(1, 10, () => call(true))];
    const { outcomes } = await offer(30, 10, () => call(false));
    expect(new Set(await outcomes)).toEqual(new Set(["ok"]));
    await Promise.all(others);
  }));

it(
  "10,000 calls that only wait are refused nothing after missed deadlines and a pause",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { server, cheap } = await start(cluster);
      const callers = [await cluster.node(), await cluster.node(), await cluster.node()];
      await Promise.all(callers.map(({ functions }) => functions.call(Cheap, 0)));
      expect(await cheap(2_100)).toBe("UNKNOWN_OUTCOME");
      await cluster.sleep(200);
      await server.compute(1.2 * timeoutMs);
      const calls = callers.flatMap(({ functions }) =>
        Array.from({ length: 3_334 }, () => outcomeOf(functions.call(Cheap, 1_500, { timeoutMs }))),
      );
      expect(new Set(await Promise.all(calls))).toEqual(new Set(["ok"]));
    }),
);
