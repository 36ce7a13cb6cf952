import { setTimeout as sleep } from "node:timers/promises";
import type { Dice, MovableSet } from "@mosaik/simulator";
import type { Node } from "mosaik";
import type { Line } from "../messages.ts";

/** A client, as the programs in its process see it. */
export interface Player {
  /** Its number. */
  readonly process: number;
  readonly node: Node;
  readonly dice: Dice;
  /** Aborts when its process begins to close. Calls may then fail in any way. */
  readonly closing: AbortSignal;
  /** The checker's time. */
  now(): number;
  /** Returns a text that is used once in the whole run. */
  tag(): string;
  report(line: Line): void;
}

/** The part of a workload that runs beside the checker, where no fault hits it. */
export interface Model {
  /** What the workload uses together. */
  readonly set?: MovableSet;
  /** Notes what a program has reported. It gets the lines of all workloads. */
  take(line: Line): void;
  /** Waits for all that must happen once the faults have ended, and describes each promise that was broken. */
  audit(): Promise<Iterable<string>>;
}

/** Takes one step after the other, with a mean pause between them, until a signal aborts. */
export async function repeat(
  { dice }: Pick<Player, "dice">,
  pauseMs: number,
  until: AbortSignal,
  step: () => Promise<unknown>,
): Promise<void> {
  for (;;) {
    await sleep(dice.between(0, 2 * pauseMs));
    if (until.aborted) return;
    await step();
  }
}
