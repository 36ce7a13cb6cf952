import { lineLimits } from "../../config.ts";

/** What has become of an attempt's write to the key of its line. It is `none` if the transaction has ended without one. */
export type WriteOutcome = "committed" | "refused" | "lost" | "none";

/**
 * Transactions that conflict on one key queue up in a line, and run in batches called rounds. This class uses the
 * outcomes of earlier rounds to plan the next one.
 */
export class RoundPlan {
  /**
   * How many transactions the next round takes at most. If a round is cut short, this becomes twice the number that got
   * through, because reading for the others, or even running them, is wasted. After a complete round it doubles.
   */
  size: number = lineLimits.transactions;
  /**
   * Whether the attempts run at once, without showing their writes. Taking turns pays only while they commit writes to
   * the key: a refused write defeats all that have read it, and without writes they wait for each other for nothing.
   * They stay in the line, because otherwise each commit would make all of them run again, and each would reserve alone.
   */
  isSideBySide = false;
  /** Whether an outsider has defeated the last round. */
  hasLost = false;
  /** By how many the recent refusals outnumber the commits. */
  #excessRefusals = 0;

  /** Takes in the outcomes of the attempts that have run, out of `planned`. */
  adapt(outcomes: readonly WriteOutcome[], planned: number): void {
    const count = (outcome: WriteOutcome) => outcomes.filter((one) => one === outcome).length;
    const firstLoss = this.isSideBySide ? -1 : outcomes.indexOf("lost");
    const passed = firstLoss < 0 ? outcomes.length - count("lost") : firstLoss;
    this.hasLost = passed === 0 && outcomes.length > 0;
    if (passed === 0) return;
    const isCutShort = passed < planned;
    this.size = Math.min(2 * (isCutShort ? passed : this.size), lineLimits.transactions);

    const [refused, committed] = [count("refused"), count("committed")];
    const excess = this.#excessRefusals + refused - committed;
    this.#excessRefusals = Math.max(0, Math.min(excess, 2 * lineLimits.refusals));
    this.isSideBySide =
      refused + committed === 0
        ? this.isSideBySide || isCutShort
        : this.#excessRefusals >= lineLimits.refusals;
  }
}
