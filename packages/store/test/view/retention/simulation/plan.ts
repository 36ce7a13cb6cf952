import type { Dice } from "@mosaik/simulator";
import type { Version } from "./rules.ts";

/** What a seed of `retained-views` does. */
export interface Plan {
  /** The `retain.forMs` of the log. All other times are shares of it. */
  readonly retainMs: number;
  /** The number of machines that fold the view. */
  readonly machines: number;
  /** The size of an entry. Large entries give a checkpoint several chunks, so that a crash can interrupt a save. */
  readonly paddingBytes: number;
  readonly steps: readonly Step[];
}

/** How the processes of a step end. */
export type Ending = "close" | "crash";

/** What happens to the machines. It is followed by `restMs` in which all views are ready. */
export type Step = { readonly how: Ending; readonly restMs: number } & (
  | {
      /** Some machines stop together, and return with the same version. */
      readonly kind: "stop";
      readonly machines: readonly number[];
      readonly downMs: number;
    }
  | {
      /** The machines get a version, all together or one after the other. */
      readonly kind: "deploy";
      readonly version: Version;
      readonly isRolling: boolean;
      /** Whether the first process that converts a checkpoint crashes before it has stored it, and returns at once. */
      readonly crashesInMigration: boolean;
      readonly downMs: number;
    }
  | {
      /** All machines get a version, and are rolled back after `trialMs`, whether their views are ready or not. */
      readonly kind: "rollback";
      readonly version: Version;
      readonly trialMs: number;
      readonly trialEnding: Ending;
    }
);

/** The share of the retention for which no node may fold a version after a crash. */
export const crashShareMax: number = 1 / 3;
/** A view saves when it closes, so it may then be away for most of the retention. The rest is for the start of its node. */
const closeShareMax = 0.85;

const endings: readonly Ending[] = ["close", "crash"];

export function planOf(dice: Dice): Plan {
  const retainMs = dice.pick([9_000, 15_000, 30_000]);
  const machines = dice.pick([1, 2, 2, 3]);
  const all = Array.from({ length: machines }, (_, index) => index);
  const upTo = (share: number): number => dice.between(0, Math.floor(share * retainMs) - 1);
  const drawAwayMs = (how: Ending): number => {
    const share = how === "crash" ? crashShareMax : closeShareMax;
    return dice.chance(0.5) ? upTo(share) : Math.floor(share * retainMs) - 1;
  };
  const drawRestMs = (): number => 500 + upTo(dice.pick([0.1, 0.6]));

  const drawStop = (): Step => {
    const how = dice.pick(endings);
    const stopped = dice.chance(0.7) ? all : dice.sample(all, 1);
    return { kind: "stop", how, machines: stopped, downMs: drawAwayMs(how), restMs: drawRestMs() };
  };
  const drawDeploy = (version: Version): Step => {
    const crashesInMigration = dice.chance(0.3);
    return {
      kind: "deploy",
      how: dice.pick(endings),
      version,
      isRolling: dice.chance(0.4),
      crashesInMigration,
      // A crash in the migration prolongs the time in which no node folds.
      downMs: crashesInMigration ? upTo(crashShareMax / 2) : drawAwayMs("crash"),
      restMs: drawRestMs(),
    };
  };
  const drawRollback = (version: Version): Step => {
    const how = dice.pick(endings);
    // The shortest trials end in the middle of a migration.
    const trialMs = dice.chance(0.25) ? dice.between(20, 300) : drawAwayMs(how);
    // After the longest rest, the retention has overtaken the checkpoint of the trial.
    const restMs = dice.chance(0.4) ? 1.2 * retainMs : drawRestMs();
    return { kind: "rollback", how, version, trialMs, trialEnding: dice.pick(endings), restMs };
  };

  const rolledBack = dice.pick([2, 3]);
  // A release that was rolled back may never return, so that its successor converts a checkpoint twice.
  const skipsSecond = rolledBack === 2 && dice.chance(0.3);
  const drawStops = (): Step[] => Array.from({ length: dice.between(0, 2) }, drawStop);
  const steps = ([2, 3] as const).flatMap((version) => [
    ...drawStops(),
    ...(version === rolledBack ? [drawRollback(version)] : []),
    ...(version === 2 && skipsSecond ? [] : [drawDeploy(version)]),
  ]);
  const paddingBytes = dice.pick([0, 0, 0, 40_000]);
  return { retainMs, machines, paddingBytes, steps: [...steps, drawStop()] };
}
