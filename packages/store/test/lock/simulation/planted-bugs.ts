import type { Conditions, PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

const allSpread = ({ spreads }: Plan): boolean => !spreads.includes(false);
const isCalmAndSpreads = (plan: Plan, { faults }: Conditions): boolean =>
  allSpread(plan) && faults.length === 0;

/** Bugs that the model of elections must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "ready-at-once",
    bug: "a candidate is ready as soon as it stands, so a process in a crash loop displaces leaders",
    patches: [{ from: "clock.after(spreading.readyAfterMs,", to: "clock.after(0," }],
    violation: /although no better candidate was ready/,
    needs: (plan, conditions) => plan.hasCrashLoop && isCalmAndSpreads(plan, conditions),
    seed: 16,
  },
  {
    name: "ready-after-throw",
    bug: "a candidate whose function has thrown takes the election back at once",
    patches: [{ from: "this.#readiness?.recordThrow(this.#throws);", to: "" }],
    violation: /although no better candidate was ready/,
    needs: (plan, conditions) => plan.mischief > 0 && isCalmAndSpreads(plan, conditions),
    seed: 24,
  },
  {
    name: "leader-stays",
    bug: "a leader does not step down for a better candidate",
    patches: [{ from: "claim?.isOutranked !== true", to: "true" }],
    violation: /does not step down for/,
    needs: isCalmAndSpreads,
    seed: 8,
  },
  {
    name: "all-elections-spread",
    bug: "a leader steps down although it does not pass the option",
    patches: [{ from: "spreads: spread,", to: "spreads: true," }],
    violation: /although it does not pass the option/,
    needs: (plan) => !allSpread(plan),
    seed: 2,
  },
  {
    name: "stepping-down-finishes",
    bug: "a function that returns because its leader has stepped down resolves the call of lead",
    patches: [
      {
        from: 'if (ending.state === "interrupted") continue;',
        to: 'if (ending.state === "interrupted") return;',
      },
    ],
    violation: /lead has resolved after its leader stepped down/,
    needs: isCalmAndSpreads,
    seed: 8,
  },
  {
    name: "short-stop-time",
    bug: "a leader that must stop gets five seconds, whatever its lease time",
    patches: [{ from: "= electedStopMs(leaseMs);", to: "= 5_000;" }],
    violation: /before its stop time was over/,
    needs: (plan, conditions) => plan.leaseMs > 5_000 && isCalmAndSpreads(plan, conditions),
    seed: 8,
  },
  {
    name: "endless-stop-time",
    bug: "a function that ignores its signal keeps its name for as long as it runs",
    patches: [{ from: "= electedStopMs(leaseMs);", to: "= 600_000;" }],
    violation: /nobody has led since/,
    needs: (plan, conditions) =>
      plan.mischief > 0.1 && plan.leaseMs < 5_000 && isCalmAndSpreads(plan, conditions),
    seed: 16,
  },
  {
    name: "ready-candidate-overtakes",
    bug: "a ready candidate gets the lock while a leader that was not ready still has it",
    patches: [{ from: "claim.token === null ? waitsAt : 0", to: "waitsAt" }],
    violation: /two holders at once/,
    needs: isCalmAndSpreads,
    seed: 8,
  },
];
