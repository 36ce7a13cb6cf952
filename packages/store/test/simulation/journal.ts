import { overlaps, type Period } from "@mosaik/simulator";
import type { Event, Operation, StructureOperation } from "./events.ts";

/** Something exclusive, from when a program got it until its signal aborted, it was given up, or its process died. */
export type Holding = Extract<Event, { kind: "held" }> & { endedAt: number; isLost: boolean };

/** Everything that the programs have reported, and the faults that excuse what would otherwise be a violation. */
export class Journal {
  readonly operations: Map<string, Operation & { readonly process: number }> = new Map();
  readonly structureOperations: Map<string, StructureOperation> = new Map();
  /** When the first call of `queue.schedule` resolved. */
  scheduledAt: number | undefined;
  readonly holdings: Map<string, Holding> = new Map();
  /** The fencing tokens of the holders that an operator has tried to remove by force. */
  readonly forcedTokens: Set<number> = new Set();
  readonly copies: Extract<Event, { kind: "copy" }>[] = [];
  readonly jobRuns: Extract<Event, { kind: "job-ran" }>[] = [];
  readonly violations: string[] = [];
  /** When processes were paused. */
  readonly pauses: (Period & { readonly process: number })[] = [];
  /** When processes ended, and whether they were closed. */
  readonly exits: { readonly process: number; readonly at: number; readonly isCrash: boolean }[] =
    [];
  /** When an operator was restoring or recovering the key space, until all data nodes had followed. */
  readonly restores: Period[];
  /** When a data node had started while the clock of one was behind, so that no majority may have known the time. */
  readonly timeUnknown: readonly Period[];

  /** When processes warned that they were closing without being able to record the end of a scheduled run. */
  readonly unrecorded: (Period & { readonly process: number })[] = [];

  /** The lists of the faults may still grow. */
  constructor({
    restores = [],
    timeUnknown = [],
  }: Partial<Pick<Journal, "restores" | "timeUnknown">> = {}) {
    this.restores = restores;
    this.timeUnknown = timeUnknown;
  }

  take(event: Event): void {
    switch (event.kind) {
      case "call":
      case "return":
        return void this.operations.set(event.id, { ...event.operation, process: event.process });
      case "structure":
        return void this.structureOperations.set(event.id, event.operation);
      case "scheduled":
        this.scheduledAt ??= event.at;
        return;
      case "held":
        return void this.holdings.set(event.id, {
          ...event,
          endedAt: Number.POSITIVE_INFINITY,
          isLost: false,
        });
      case "ended": {
        const holding = this.holdings.get(event.id);
        if (holding === undefined) return;
        holding.endedAt = Math.min(holding.endedAt, event.at);
        holding.isLost ||= event.isLost;
        return;
      }
      case "copy":
        return void this.copies.push(event);
      case "job-ran":
        return void this.jobRuns.push(event);
      case "violation":
        return void this.violations.push(`process ${event.process}: ${event.message}`);
    }
  }

  /** Notes that a process has ended. It holds nothing from now on. */
  exited(process: number, at: number, isCrash: boolean): void {
    this.exits.push({ process, at, isCrash });
    for (const holding of this.holdings.values()) {
      if (holding.process === process) holding.endedAt = Math.min(holding.endedAt, at);
    }
  }

  /** Whether a process was paused at any moment between two times. */
  wasPaused(process: number, from: number, to: number): boolean {
    return overlaps(
      this.pauses.filter((pause) => pause.process === process),
      from,
      to,
    );
  }
}
