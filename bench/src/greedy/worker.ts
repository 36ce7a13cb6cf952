import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type Node } from "mosaik";
import { joinNetwork } from "../data/network.ts";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./calls.ts";
import { floods, Sessions } from "./floods.ts";

const opened = Promise.withResolvers<Node>();
let floodCalls = 0;
let failure: unknown;

const answers: Answers<Calls> = {
  async open({ dir, ...access }) {
    const node = await (dir === undefined
      ? joinNetwork(access)
      : createNode({ network: "bench", ...access, dir, founders: 1 }));
    opened.resolve(node);
    return node.invite();
  },
  async lock({ name }) {
    const { signal } = await (await opened.promise).lock(name);
    signal.addEventListener("abort", () => fail(signal.reason));
    return null;
  },
  async flood({ name }) {
    const { pending, call } = await floods[name](await opened.promise);
    keepPending(pending, Number.POSITIVE_INFINITY, async (number) => {
      await call(number);
      floodCalls++;
    }).catch(fail);
    return null;
  },
  async check() {
    if (failure !== undefined) throw failure;
    return floodCalls;
  },
  async probe({ ms }) {
    const map = await (await opened.promise).open(Sessions);
    const writesUs: number[] = [];
    const readsUs: number[] = [];
    for (const endUs = nowUs() + ms * 1_000; nowUs() < endUs; ) {
      writesUs.push(await timeAfterPause(() => map.set("ann", "here")));
      readsUs.push(await timeAfterPause(() => map.get("ann")));
    }
    return { writesUs, readsUs };
  },
  async observe({ ms }) {
    let longestUs = 0;
    for (const endUs = nowUs() + ms * 1_000; nowUs() < endUs; ) {
      const before = process.threadCpuUsage();
      await sleep(1);
      const { user, system } = process.threadCpuUsage(before);
      longestUs = Math.max(longestUs, user + system);
    }
    const peakMegabytes = (process.resourceUsage().maxRSS * 1_024) / 1e6;
    return { longestTurnMs: longestUs / 1_000, peakMegabytes };
  },
};

function fail(error: unknown): void {
  failure ??= error;
}

/** The pause is random, so that the calls do not fall into step with the turns of the greedy client. */
async function timeAfterPause(call: () => Promise<unknown>): Promise<number> {
  await sleep(1 + 9 * Math.random());
  const startUs = nowUs();
  await call();
  return nowUs() - startUs;
}

serveCalls<Calls>(async () => answers, ["observe", "flood"]);
