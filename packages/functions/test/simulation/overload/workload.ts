import type { Workload } from "@mosaik/simulator";
import { Clients, type Tally } from "./clients.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Renderers } from "./renderers.ts";

/** While starts are limited, calls that take more of their timeout can be refused, because the last of them waits for all others. */
const limitedShareMax = 2 / 3;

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

    function expectAnswers(client: string, tally: Tally, missedMax = 0): void {
      const text = JSON.stringify(tally);
      sim.trace(`${client}: ${text}`);
      sim.count("poolCalls", tally.answered);
      if (tally.refused > 0 || tally.missed > missedMax)
        sim.violation(`${client} has lost calls: ${text}`);
    }

    async function slowCall(): Promise<void> {
      // A pool that runs in step can go to one handler as a whole.
      const tally = await clients.pool(
        plan.poolShare / plan.handlers,
        8,
        dice.between(0, capacity),
      );
      // The place of the slow call is out of step afterwards, so its next calls can wait for two long turns.
      expectAnswers("a pool with one slow call", tally, plan.poolShare > 0.5 ? 8 : 1);
    }

    async function spike(): Promise<void> {
      await clients.offer(plan.spike, 10);
      const { tally } = await clients.offer(plan.spike, 5);
      await clients.offer(plan.spike, 1);
      const { answered, refused } = await tally;
      const goodput = answered / 5 / capacity;
      sim.trace(`the goodput is ${goodput}`);
      sim.count("refusals", refused);
      if (goodput < 0.7) sim.violation(`a spike has left a goodput of only ${goodput}`);
    }

    return {
      start: () => renderers.start(),
      async act() {
        await slowCall();
        await sim.sleep(plan.timeoutMs);
        await spike();
        await sim.sleep(plan.timeoutMs);
        const share = Math.min(plan.poolShare, limitedShareMax);
        expectAnswers("a pool after a spike", await clients.pool(share, 6));
        for (let left = 3; left > 0; left--)
          expectAnswers("a batch after a spike", await clients.batch(share));
        await (await clients.offer(0.3, 3)).tally;
        // Only a function without a limit answers all of these.
        expectAnswers("a batch after a calm", await clients.batch(0.9));
      },
      settle: async () => {},
      check: () => [],
    };
  },
};
