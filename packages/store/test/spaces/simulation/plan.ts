import { type Conditions, type Dice, faultNames } from "@mosaik/simulator";
import { type Role, roles } from "./program.ts";

/** What a seed has. */
export interface Plan {
  readonly roles: readonly Role[];
  /** Whether requests and answers of the applications are held back or lost just when a set is frozen. */
  readonly aimsAtFreeze: boolean;
  /** Limits that replace those of `moveLimits`, so that small sets take several pages. */
  readonly limits?: {
    readonly pageEntries: number;
    readonly pagesInFlight: number;
    readonly affinitiesPage: number;
  };
  readonly conditions: Partial<Conditions>;
}

export function drawPlan(dice: Dice, seed: number): Plan {
  return {
    roles: dice.sample(roles, dice.between(2, 5)),
    aimsAtFreeze: seed % 4 !== 0 && dice.chance(0.6),
    conditions: {
      isDurable: dice.chance(0.85),
      snapshotEntries: dice.pick([40, 200, 10_000]),
      latencyMsMax: dice.pick([3, 30]),
      faults: seed % 4 === 0 ? [] : dice.sample(faultNames, dice.between(0, 4)),
      faultEveryMs: dice.between(1_000, 4_000),
    },
    ...(seed % 7 === 0 && {
      limits: {
        pageEntries: dice.between(16, 64),
        pagesInFlight: dice.between(1, 4),
        affinitiesPage: dice.between(2, 8),
      },
    }),
  };
}
