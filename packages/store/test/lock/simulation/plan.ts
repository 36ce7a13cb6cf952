import type { Conditions, Dice, FaultName } from "@mosaik/simulator";

/** What a seed has. */
export interface Plan {
  readonly leaseMs: number;
  /** Whether each machine of the fleet passes `spread`. The last one joins while the others lead. */
  readonly spreads: readonly boolean[];
  /** Whether a further machine crashes again and again before it is ready, up to the end of the run. */
  readonly hasCrashLoop: boolean;
  /** Whether there is a further machine whose functions always throw. */
  readonly hasBrokenMachine: boolean;
  /** The chance that a function throws during the storm, and the chance that it ignores its signal. */
  readonly mischief: number;
  readonly conditions: Partial<Conditions>;
}

const faults: readonly FaultName[] = [
  "kill-client",
  "restart-client",
  "pause-client",
  "isolate-client",
  "kill-leader",
  "pause-leader",
  "isolate-leader-with-client",
  "crash-data-nodes",
  "partition",
  "one-way",
  "mute",
  "deafen",
  "reset",
  "lossy",
  "restore",
  "recover",
];

/** Seeds that divide by four have no faults, and every third seed has a restore among its faults. */
export function drawPlan(dice: Dice, seed: number): Plan {
  const drawn = dice.sample(faults, dice.between(1, 4));
  if (seed % 3 === 0) drawn.push("restore");
  const isMixed = dice.chance(0.4);
  return {
    leaseMs: dice.pick([3_000, 8_000]),
    spreads: dice.sample([true, true, !isMixed], 3),
    hasCrashLoop: dice.chance(0.5),
    hasBrokenMachine: dice.chance(0.2),
    mischief: dice.pick([0, 0.1, 0.3]),
    conditions: {
      dataNodes: seed % 4 === 0 ? 1 : 3,
      isDurable: seed % 4 !== 0,
      latencyMsMax: dice.pick([3, 30]),
      faults: seed % 4 === 0 ? [] : drawn,
      faultEveryMs: dice.pick([3_000, 8_000, 20_000]),
      // Nobody steps down in the first 20 seconds.
      stormMs: 45_000,
    },
  };
}
