import type { Workload } from "@mosaik/simulator";
import { Fleet } from "./fleet.ts";
import { type Episode, type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { RepeatedCalls } from "./repeated-calls.ts";
import { StreamingCalls } from "./streaming-calls.ts";
import { Subscriptions } from "./subscriptions.ts";

/** Long and heavy calls: inputs that crash or block their handlers, faults that hit many handlers, deploys, streams that fail late, and subscriptions. */
export const calls: Workload<Plan> = {
  name: "calls",
  plan: planOf,
  conditions: ({ latencyMsMax }) => ({ dataNodes: 0, latencyMsMax }),
  plantedBugs,
  create(sim, plan, dice) {
    const fleet = new Fleet(sim, plan.handlers);
    const repeated = new RepeatedCalls(sim, fleet, dice);
    const streaming = new StreamingCalls(sim, fleet, dice);
    const subscriptions = new Subscriptions(sim, fleet, dice);
    const episodes: Record<Episode, () => Promise<void>> = {
      "crashing-input": () => repeated.fatalInput(["crash", "crash", "vanish"]),
      "blocking-input": () => repeated.fatalInput(["block", "block", "block", "crash"]),
      crashes: () => repeated.sharedFault("crashes"),
      "silent-machines": () => repeated.sharedFault("silent-machines"),
      reset: () => repeated.sharedFault("reset"),
      "graceful-closes": () => repeated.gracefulCloses(),
      refusals: () => repeated.refusals(),
      deploy: () => streaming.deploy(),
      "late-failures": () => streaming.lateFailures(),
      "source-resets": () => streaming.sourceResets(),
      "subscription-closes": () => subscriptions.closes(),
      "subscription-losses": () => subscriptions.losses(),
    };
    return {
      start: () => fleet.restore(),
      async act() {
        for (const episode of plan.episodes) {
          sim.trace(`the episode ${episode} begins`);
          await episodes[episode]();
          await fleet.restore();
          sim.count("episodes");
        }
      },
      settle: async () => {},
      check: () => [],
    };
  },
};
