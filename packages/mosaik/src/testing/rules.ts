import type { PeerRule } from "@mosaik/discovery";
import type { Clock, PeerId } from "@mosaik/primitives";
import { isPromise } from "@mosaik/primitives/internal";
import { decidingMsMax, type GateWiring } from "@mosaik/transport/internal";
import type { Driver, Life } from "./driver.ts";

/** Lets time wait for the rules of a node as it does for handlers, and gives them the time of the test. */
export function simulatedGate(driver: Driver, life: Life, machine: Clock): GateWiring {
  const clock = driver.timeline.serviceClock(machine);
  const watch = (rule: PeerRule): PeerRule => {
    // Rules are asked for as long as the node runs, so a question must not count as an action.
    const run = { what: "a rule about peers", life, callback: rule, lasts: false, isPoll: true };
    const unanswered = new Set<PeerId>();
    return (info) => {
      const decision = driver.run(run, () => rule(info, clock.now()));
      if (!isPromise(decision)) return decision;
      // A skip would time the question out. But a rule that keeps hanging must not prevent all skips.
      const busy = unanswered.has(info.peer) ? undefined : clock.preventSkips?.(decidingMsMax);
      unanswered.add(info.peer);
      return Promise.resolve(decision).finally(() => {
        unanswered.delete(info.peer);
        busy?.[Symbol.dispose]();
      });
    };
  };
  let takenMs = driver.timeline.skippedMs;
  return {
    takeSkippedMs: () => {
      const ms = driver.timeline.skippedMs - takenMs;
      takenMs += ms;
      return ms;
    },
    clock: driver.timeline.gateClock(machine),
    adaptRule: watch as NonNullable<GateWiring["adaptRule"]>, // it passes on whatever a rule is told
  };
}
