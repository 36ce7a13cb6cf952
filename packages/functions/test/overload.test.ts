import { discovery } from "@mosaik/discovery";
import { isMosaikError } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { ProblemsSection } from "@mosaik/transport/internal";
import { describe, expect, inject, it } from "vitest";
import { defineFunction, functions, itemsOf, type ServeOptions } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

/** Its input is how long the work takes, in milliseconds. */
const Work = defineFunction<number, void>("work");

type CreateHandler = (cluster: Cluster, server: Node) => (ms: number) => Promise<void>;

const waiting: CreateHandler = (cluster) => (ms) => cluster.sleep(ms);

/** A pool of one connection, which does not drop the work of callers that have given up. */
const pooled: CreateHandler = (cluster) => {
  let last = Promise.resolve();
  return (ms) => {
    last = last.then(() => cluster.sleep(ms));
    return last;
  };
};

/** Virtual time cannot pass within a turn, so the server's clock runs ahead, and it pauses until the world has caught up. */
const blocking: CreateHandler = (cluster, server) => {
  const now = server.clock.monotonic.bind(server.clock);
  const after = server.clock.after.bind(server.clock);
  let busyUntil = 0;
  let running = 0;
  server.clock.monotonic = () => Math.max(now(), busyUntil);
  // A pause also holds back what the server has written already, so no timer may begin one before that has arrived.
  server.clock.after = (ms, run) => {
    let timer = after(ms, () => {
      if (now() >= busyUntil + 10) run();
      else timer = after(10, run);
    });
    return { cancel: () => timer.cancel() };
  };
  return async (ms) => {
    busyUntil = server.clock.monotonic() + ms;
    // It pauses at once, or callers would learn the time of a clock that is ahead.
    if (running++ === 0) cluster.pause(server);
    await cluster.sleep(busyUntil - now());
    if (--running === 0) cluster.resume(server);
  };
};

/** Resolves to `ok`, the reason of a refusal, or the code of another error. */
async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return "ok";
  } catch (error) {
    if (!isMosaikError(error)) throw error;
    return /no-capacity/.exec(JSON.stringify(error.data))?.[0] ?? error.code;
  }
}

async function start(cluster: Cluster, create: CreateHandler, options: ServeOptions = {}) {
  const server = await cluster.node();
  const served = server.functions.serve(Work, create(cluster, server), options);
  const addCaller = async () => {
    const { functions } = await cluster.node();
    await functions.call(Work, 0);
    return (ms: number, timeoutMs = 10_000) => outcomeOf(functions.call(Work, ms, { timeoutMs }));
  };
  const call = await addCaller();
  /** Makes calls with these timeouts while the server pauses for a second. */
  const callInPause = async (...timeoutsMs: number[]): Promise<string[]> => {
    const pause = cluster.block(server, 1_000);
    const outcomes = await Promise.all(timeoutsMs.map((timeoutMs) => call(0, timeoutMs)));
    await pause;
    await cluster.sleep(100);
    return outcomes;
  };
  /** Begins requests at a fixed rate, whether or not the earlier requests have ended. */
  const offer = async <Outcome>(
    perSecond: number,
    seconds: number,
    request: () => Promise<Outcome>,
  ) => {
    const outcomes: Promise<Outcome>[] = [];
    while (outcomes.length < perSecond * seconds) {
      outcomes.push(request());
      await cluster.sleep(1_000 / perSecond);
    }
    return { outcomes };
  };
  const problems = () => server.status.value.problems;
  return { server, served, addCaller, call, callInPause, offer, problems };
}

async function expectAllOk(outcomes: readonly Promise<string>[]): Promise<void> {
  expect(new Set(await Promise.all(outcomes))).toEqual(new Set(["ok"]));
}

describe("a function refuses nothing of", () => {
  it.each([
    ["a burst that ends within half of its timeout", blocking, 100, 45],
    ["a burst in which no call expires", blocking, 100, 95],
    ["1,000 calls at once that each take 80 % of their timeout", waiting, 1_000, 8_000],
  ])("%s", (_, handler, length, ms) =>
    inCluster(async (cluster) => {
      const { call } = await start(cluster, handler);
      await expectAllOk(Array.from({ length }, () => call(ms)));
    }),
  );

  it("a closed loop whose calls end within half of their timeout, even after a call has expired", () =>
    inCluster(async (cluster) => {
      const { call, server } = await start(cluster, blocking);
      await Promise.all([cluster.block(server, 2_100), call(0, 2_000)]);
      const loop = async (): Promise<void> => {
        for (let round = 0; round < 10; round++) expect(await call(80, 4_000)).toBe("ok");
      };
      await Promise.all(Array.from({ length: 20 }, loop));
    }));

  it("the calls that wait for a pause in which none expires", () =>
    inCluster(async (cluster) => {
      const { callInPause } = await start(cluster, waiting);
      expect(await callInPause(1_100, 1_100)).toEqual(["ok", "ok"]);
    }));

  it("a patient caller beside a caller whose timeout is always too short", () =>
    inCluster(async (cluster) => {
      const { call, addCaller, offer, problems } = await start(cluster, blocking);
      const callHastily = await addCaller();
      const { outcomes } = await offer(1, 70, async () => {
        const patient = call(500);
        await cluster.sleep(100);
        expect(await callHastily(500, 50)).not.toBe("ok");
        return patient;
      });
      await expectAllOk(outcomes);
      expect(problems()).toEqual([]);
    }));

  it("streaming calls, even after a call has expired", () =>
    inCluster(async (cluster) => {
      const Lines = defineFunction("lines", { output: itemsOf<string>() });
      const [{ functions }, server] = [await cluster.node(), await cluster.node()];
      server.functions.serve(Lines, async function* () {});
      const call = (timeoutMs: number) =>
        outcomeOf(functions.call(Lines, undefined, { timeoutMs }));
      await call(10_000);
      void cluster.block(server, 1_000);
      expect(await Promise.all([900, 1_500].map(call))).toEqual(["UNKNOWN_OUTCOME", "ok"]);
    }));
});

it("a few calls that have expired get no old call refused", () =>
  inCluster(async (cluster) => {
    const { callInPause } = await start(cluster, waiting);
    expect(await callInPause(900, 1_100, 1_700)).toEqual(["UNKNOWN_OUTCOME", "ok", "ok"]);
  }));

const seeds = Array.from({ length: 20 }, (_, index) => index + 1).slice(0, inject("seedsMax"));

describe.each(seeds)("after a timeout, an idle function (seed %i)", (seed) => {
  it("takes uploads that need most of their timeout", { tags: "slow" }, () =>
    inCluster(
      async (cluster) => {
        const Upload = defineFunction<Uint8Array, void>("upload");
        const [server, device] = [await cluster.node(), await cluster.node()];
        server.functions.serve(Upload, () => {});
        const upload = async (bytes: number): Promise<string> => {
          await cluster.sleep(1_000);
          return outcomeOf(device.functions.call(Upload, new Uint8Array(bytes)));
        };
        expect(await upload(750_000)).toBe("ok");
        expect(await upload(1_300_000)).toBe("UNKNOWN_OUTCOME");
        for (let left = 10; left > 0; left--) expect(await upload(750_000)).toBe("ok");
        expect(server.status.value.problems).toEqual([]);
      },
      { seed, latencyMs: [10, 30], bytesPerSecond: 125_000 },
    ),
  );

  it("serves a distant caller whose round trip needs most of its timeout", { tags: "slow" }, () =>
    inCluster(
      async (cluster) => {
        const { call, callInPause, offer, problems } = await start(cluster, waiting);
        expect(await call(0, 500)).toBe("ok");
        await callInPause(...Array.from({ length: 20 }, () => 500));
        const { outcomes } = await offer(2, 60, () => call(0, 500));
        await expectAllOk(outcomes);
        expect(problems()).toEqual([]);
      },
      { seed, latencyMs: [140, 160] },
    ),
  );
});

/** Calls per second. */
const capacity = 5;
const workMs = 1_000 / capacity;

describe.each([
  ["a handler that blocks", 1, blocking, {}],
  // Virtual time has no turn that reads many sockets, so `pnpm bench overload` covers 20 callers of this handler.
  ["a pool with maxConcurrent", 1, pooled, { maxConcurrent: 2 * capacity }],
  ["a pool with maxConcurrent", 20, pooled, { maxConcurrent: 2 * capacity }],
])("%s, called by %i nodes that try three times,", (_, nodes, handler, options) => {
  it(
    "recovers from a spike, and keeps working in a lasting overload, which it reports",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { call, addCaller, offer, problems, served } = await start(cluster, handler, options);
        const callers = [call];
        while (callers.length < nodes) callers.push(await addCaller());
        let [begun, answered] = [0, 0];
        const request = async (): Promise<boolean> => {
          const caller = callers[begun++ % nodes] ?? call;
          for (const backoffMs of [500, 1_000, 0]) {
            if ((await caller(workMs)) === "ok") {
              answered++;
              return true;
            }
            await cluster.sleep(backoffMs);
          }
          return false;
        };
        await offer(3 * capacity, 15, request);
        await offer(0.7 * capacity, 30, request);
        const { outcomes: after } = await offer(0.7 * capacity, 10, request);
        await offer(0.7 * capacity, 32, request);
        const successes = (await Promise.all(after)).filter(Boolean);
        expect(successes.length / after.length).toBeGreaterThanOrEqual(0.9);
        expect(problems()).toEqual([]);

        await offer(3 * capacity, 60, request);
        answered = 0;
        await offer(3 * capacity, 60, request);
        expect(answered / 60 / capacity).toBeGreaterThanOrEqual(0.7);
        const overload = { name: "overload.lasting", facts: { subject: "function work" } };
        expect(problems()).toMatchObject([overload]);
        await served.close();
        expect(problems()).toEqual([]);
      }),
  );
});

it("a pool whose calls keep timing out is told to set maxConcurrent", () =>
  inCluster(async (cluster) => {
    const node = await cluster.start({
      discovery: discovery(),
      functions: functions(),
      diagnostics: diagnostics(),
    });
    node.functions.serve(Work, pooled(cluster, node));
    for (let second = 0; second < 60; second++) {
      void outcomeOf(node.functions.call(Work, 3_000));
      await cluster.sleep(1_000);
    }
    const inspection = await node.diagnostics.inspect(node.peer);
    expect(JSON.stringify(await inspection.read(ProblemsSection))).toMatch(
      /"remedy":"[^"]*set maxConcurrent/,
    );
  }));
