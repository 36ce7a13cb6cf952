import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { isMosaikError } from "../../../src/index.ts";
import type { Plan } from "./plan.ts";

/** The errors that say that a call has changed nothing. */
export const refusals: readonly string[] = ["QUOTA_EXCEEDED", "UNAVAILABLE", "NO_QUORUM"];

/** What the parts of a run share: the plan, and the rules for errors. */
export class Scene {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly dice: Dice;
  /** True from the first trouble on that may make a call time out. */
  isTroubled = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.sim = sim;
    this.plan = plan;
    this.dice = dice;
  }

  /** Reports an error of a call unless the story explains it. */
  judgeError(what: string, error: unknown, process: Process, signal?: AbortSignal): void {
    if (process.isClosing || !process.isAlive) return;
    if (signal?.aborted && error === signal.reason) return;
    if (this.plan.story === "full" && isMosaikError(error, "QUOTA_EXCEEDED")) return;
    if (this.isTroubled && isOutage(error)) return;
    this.sim.violation(`${what} of ${process.machine.name} has failed without a reason: ${error}`);
  }

  /** Repeats a call for as long as the data nodes are out of reach. */
  async insist<Value>(call: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isOutage(error)) throw error;
        await this.sim.sleep(200);
      }
    }
  }

  /** Counts a transfer that took less time than a round trip for each of its parts, so several were under way at once. */
  countIfOverlapped(what: string, startedAt: number, parts: number): void {
    if (this.sim.now - startedAt < (parts - 1) * this.plan.roundTripMs) this.sim.count(what);
  }
}

function isOutage(error: unknown): boolean {
  return (
    isMosaikError(error) && ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME"].includes(error.code)
  );
}
