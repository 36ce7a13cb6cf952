import type { Clock } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import { placement } from "../../config.ts";
import type { NodeHealthRecord, PlacementNodeReport } from "./planner/reports.ts";

/**
 * A data node's part in the planner's memory. It keeps a copy for the next planner, and notices its own freezes and
 * restarts. The planner can miss those, because they may fit between two polls, or hit the planner's own machine.
 */
export class NodeHealthKeeper implements Disposable {
  readonly #clock: Clock;
  readonly #stop: () => void;
  #ranAtMs: number;
  #interruptedAtMs: number | undefined;
  #copy: { readonly record: NodeHealthRecord; readonly atMs: number } | undefined;

  constructor(clock: Clock, { hasRestarted }: { readonly hasRestarted: boolean }) {
    this.#clock = clock;
    this.#ranAtMs = clock.monotonic();
    if (hasRestarted) this.#interruptedAtMs = this.#ranAtMs;
    this.#stop = every(clock, placement.freezeMs / 2, () => this.#noteRunning());
  }

  /** Keeps the record of a poll, and returns what to add to the report. A planner without a record is given the copy. */
  exchange(
    record: NodeHealthRecord | undefined,
  ): Pick<PlacementNodeReport, "interruptedAgoMs" | "attendance"> {
    this.#noteRunning(); // after a freeze, a poll may be handled before the timer
    const nowMs = this.#ranAtMs;
    if (record !== undefined) this.#copy = { record, atMs: nowMs };
    const copy = record === undefined ? this.#copy : undefined;
    const interruptedAtMs = this.#interruptedAtMs;
    return {
      ...(interruptedAtMs !== undefined && { interruptedAgoMs: nowMs - interruptedAtMs }),
      ...(copy && { attendance: { record: copy.record, ageMs: nowMs - copy.atMs } }),
    };
  }

  [Symbol.dispose](): void {
    this.#stop();
  }

  #noteRunning(): void {
    const nowMs = this.#clock.monotonic();
    if (nowMs - this.#ranAtMs >= placement.freezeMs) this.#interruptedAtMs = nowMs;
    this.#ranAtMs = nowMs;
  }
}
