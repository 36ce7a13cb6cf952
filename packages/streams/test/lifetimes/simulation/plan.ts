import type { Dice, FaultName } from "@mosaik/simulator";

/** One situation, and the fault that meets it. */
export interface Round {
  readonly kind: "answer" | "closing" | "peer-limit" | "channels";
  readonly fault: FaultName | undefined;
}

export interface Plan {
  readonly rounds: readonly Round[];
}

const faults = [
  "kill-client",
  "restart-client",
  "pause-client",
  "isolate-client",
  "reset",
  "mute",
  "stall",
  "lossy",
] as const;

/** Draws a plan. Filling a connection is expensive, so only every third seed does it. */
export function planOf(dice: Dice, seed: number): Plan {
  const kinds = Array.from({ length: 12 }, (): Round["kind"] =>
    dice.pick(["answer", "answer", "answer", "closing", "peer-limit"]),
  );
  if (seed % 3 === 0) kinds.splice(dice.between(0, kinds.length), 0, "channels");
  return {
    rounds: kinds.map((kind) => ({
      kind,
      fault: dice.chance(0.7) ? dice.pick(faults) : undefined,
    })),
  };
}
