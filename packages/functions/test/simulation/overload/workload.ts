import type { Workload } from "@mosaik/simulator";
import { Clients, type Tally } from "./clients.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Renderers } from "./renderers.ts";

/**
 * How many calls a pool may lose while it gets back into step, as a multiple of its size. The answers of a turn leave
 * together, so a call that is out of step can wait for two turns, and all calls can go to one handler.
 */
function lostPoolsMax({ handlers, poolShare }: Plan): number {
  const longestTurn = handlers * poolShare;
  if (2 * longestTurn <= 1) return 0;
  if (longestTurn <= 1) return 1;
  return 3; // 489184b8b, which limits no starts, loses up to 3.7 after a slow call, and up to 9 after a spike
}

/**
 * How many pools may miss their deadlines after a slow call. A pool can fall out of step again while it recovers, which
 * needs no limit on starts: without one, seed 699836661 misses 1.2 pools, and two handlers miss up to 3.7.
 */
function missedPoolsMax(plan: Plan): number {
  const pools = lostPoolsMax(plan);
  return pools === 0 ? 0 : pools + 1;
}

/** Cached calls blur the estimate of the work, which a long query makes costly. 489184b8b stays below both figures. */
function goodputMin({ cachedShare, queryMs, timeoutMs }: Plan): number {
  return cachedShare > 0 && queryMs >= timeoutMs / 20 ? 0.5 : 0.7;
}

/** A function that computes after an `await` meets a slow call and a spike, beside clients with bounded pools. */
export const overload: Workload<Plan> = {
  name: "overload",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 2 }),
  plantedBugs,
  create(sim, plan, dice) {
    const renderers = new Renderers(sim, plan);
    const clients = new Clients(sim, plan, renderers, dice);
    const { capacity } = clients;
    const outOfStepMax = lostPoolsMax(plan) * clients.poolSize;

    function expectAnswers(client: string, tally: Tally, lostMax = 0): void {
      const text = JSON.stringify(tally);
      sim.trace(`${client}: ${text}`);
      sim.count("poolCalls", tally.answered);
      if (tally.refused + tally.missed > lostMax)
        sim.violation(`${client} has lost more than ${lostMax} calls: ${text}`);
    }

    async function slowCall(): Promise<void> {
      const tally = await clients.pool(8, { slowCall: dice.between(0, capacity) });
      const client = "a pool with one slow call";
      expectAnswers(client, tally, 1 + missedPoolsMax(plan) * clients.poolSize);
      if (tally.refused > outOfStepMax)
        sim.violation(`${client} was refused ${tally.refused} times`);
    }

    async function spike(): Promise<void> {
      await clients.offer(plan.spike, 8);
      const { tally } = await clients.offer(plan.spike, 8);
      const pool = plan.poolMeetsSpike ? clients.pool(6, { warmUp: 2 }) : undefined;
      await clients.offer(plan.spike, 1);
      await sim.sleep(plan.timeoutMs);
      const { answered, refused } = await tally;
      const goodput = answered / 8 / capacity;
      sim.trace(`the goodput is ${goodput}`);
      sim.count("refusals", refused);
      if (goodput < goodputMin(plan))
        sim.violation(`a spike has left a goodput of only ${goodput}`);
      const isInStep = plan.handlers === 1 && !plan.poolMeetsSpike;
      const after = await (pool ?? clients.pool(6));
      expectAnswers("a pool after a spike", after, isInStep ? 0 : outOfStepMax);
    }

    /** The first batches show what a call costs. A function that still had its limit would refuse a part of the last. */
    async function calm(): Promise<void> {
      await (await clients.offer(0.3, 4)).tally;
      for (const share of [0.75, 0.75, 0.75, 0.95])
        expectAnswers("a batch after a calm", await clients.batch(share));
    }

    return {
      start: () => renderers.start(),
      async act() {
        await slowCall();
        await sim.sleep(plan.timeoutMs);
        await spike();
        await sim.sleep(plan.timeoutMs);
        for (let left = 3; left > 0; left--)
          expectAnswers("a batch after a spike", await clients.batch(plan.poolShare));
        await calm();
      },
      settle: async () => {},
      check: () => [],
    };
  },
};
