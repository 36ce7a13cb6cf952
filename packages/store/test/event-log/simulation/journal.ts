import type { Period, Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import {
  type ConsumerGroupStatus,
  defineEventLog,
  type EventGap,
  type EventInfo,
  type EventPosition,
  type EventStart,
  type SeekResult,
} from "../../../src/replay/event-log/index.ts";
import type { Behaviour, GroupName, Plan, Release } from "./plan.ts";

const schema = z.object({ serial: z.number(), padding: z.string() });
/** The value of an event. Its serial number is its place in {@link Journal.events}. */
export type Value = z.infer<typeof schema>;

/** Whether the old release can read an event. */
export const isOldFormat = ({ serial }: Pick<Value, "serial">): boolean => serial % 7 !== 0;

/** The definition of the log in a release. */
export function defineLog({ retain }: Pick<Plan, "retain">, release: Release = "new") {
  return defineEventLog("events", {
    schema: release === "new" ? schema : schema.refine(isOldFormat),
    retain,
  });
}

/** The serial numbers of the events whose transactions have committed. */
export const Commits = defineMap("event-commits", { schema: z.number() });
/** How often the transaction of `run.acknowledge` has taken effect, by group and offset. */
export const Effects = defineMap("event-effects", { schema: z.number() });

/** An event that a producer has tried to append. All times in the journal are true times. */
export interface EventFacts {
  readonly serial: number;
  readonly id: string | undefined;
  readonly key: string | undefined;
  readonly paddingLength: number;
  readonly behaviour: Behaviour;
  readonly isInTransaction: boolean;
  readonly process: Process;
  readonly beganAt: number;
  /** The number of calls that have carried it, and of those that have certainly not appended it. */
  calls: number;
  refusals: number;
  confirmedAt?: number;
  /** They are set once anybody has learnt them. */
  offset?: number;
  atMs?: number;
}

/** One call of `read`. */
export interface Reading {
  readonly process: Process;
  readonly start: EventStart;
  readonly beganAt: number;
  /** The offsets that it has passed, with events or with gaps. */
  passed?: EventGap;
  beginsWithGap?: boolean;
  /** Whether it has ended by itself, because it does not follow. */
  isComplete?: boolean;
}

/** One call of a handler. */
export interface RunFacts {
  readonly event: EventFacts;
  readonly offset: number;
  readonly process: Process;
  readonly startedAt: number;
  readonly attempt: number;
  /** Whether an operator had retried the dead letter of its event. */
  readonly isRetried: boolean;
  /** When it returned or threw, its signal aborted or its process ended. */
  endedAt?: number;
  /** When its signal aborted, and when its handler was gone, which may be much later. */
  abortedAt?: number;
  goneAt?: number;
  /** Whether it has returned before its signal aborted. */
  hasSucceeded?: boolean;
  /** Whether it has thrown because all handlers of its machine did. */
  isOnFailingMachine?: boolean;
  /** Whether `run.acknowledge` has resolved, or its worker has emitted `completed`. */
  isAcknowledged?: boolean;
  /** Whether its worker has lost its lease or its process before it knew that the outcome was stored. */
  isCutOff?: boolean;
}

/** What has happened in a consumer group. */
export class GroupFacts {
  /** The worker of each process, and when it began to close or its process ended. */
  readonly workers = new Map<Process, { readonly concurrency: number; leftAt?: number }>();
  /** In the order of their starts. */
  readonly runs: RunFacts[] = [];
  /** The gaps that `onGap` was called with or that were dead letters. */
  readonly gaps: (EventGap & { readonly reportedAt: number })[] = [];
  /** The errors of all events that were ever seen as dead letters, by their offsets, and when each was first seen. */
  readonly errors = new Map<number, { readonly error: string; readonly seenAt: number }>();
  /** How many attempts each of them had then. */
  readonly attempts = new Map<number, number>();
  readonly retried = new Set<number>();
  /** The offsets that `discard` has reported, or was given in a call whose answer was lost. */
  readonly discarded = new Set<number>();
  /** It lasts until no run that was assigned before the move can start any more. */
  move:
    | (Period & {
        offset: number;
        calls: number;
        result?: SeekResult;
        /** Where the log began just after the move. */
        firstOffset: number;
      })
    | undefined;
  /** Its status and the offsets of its dead letters in the end. */
  end: { status: ConsumerGroupStatus; deadLetters: ReadonlySet<number> } | undefined;
}

/** Everything that the programs of a seed have done and seen. */
export class Journal {
  readonly events: EventFacts[] = [];
  /** The events whose offsets are known. */
  readonly log = new Map<number, EventFacts>();
  /** Where readers have first found each event. A restore may put another event there. */
  readonly positions = new Map<EventFacts, EventPosition>();
  readonly readings: Reading[] = [];
  /** When somebody learnt that the events before an offset were gone. */
  readonly removals: { readonly before: number; readonly seenAt: number }[] = [];
  readonly groups: Readonly<Record<GroupName, GroupFacts>> = {
    billing: new GroupFacts(),
    audit: new GroupFacts(),
    replay: new GroupFacts(),
  };
  readonly #sim: Simulation;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Whether an operator has restored or recovered the key space, which takes confirmed events back. */
  get isRestored(): boolean {
    return this.#sim.restores.length > 0;
  }

  /** Notes the offset of an event. Producers, readers and handlers must all agree on it. */
  place(event: EventFacts, offset: number): void {
    if (this.isRestored) return;
    const other = this.log.get(offset) ?? event;
    if (other !== event)
      this.#sim.violation(`the events ${other.serial} and ${event.serial} have offset ${offset}`);
    if ((event.offset ?? offset) !== offset)
      this.#sim.violation(`event ${event.serial} has the offsets ${event.offset} and ${offset}`);
    event.offset = offset;
    this.log.set(offset, event);
  }

  /** Notes an event that a reader, a handler or a dead letter has shown. */
  see({ serial, padding }: Value, { offset, at, id, key }: EventInfo): EventFacts {
    const atMs = at.getTime();
    const event = this.events[serial];
    if (event === undefined) throw new Error(`nobody has appended the event ${serial}`);
    this.place(event, offset);
    event.atMs ??= atMs;
    const isIntact = event.id === id && event.key === key && event.paddingLength === padding.length;
    if (!isIntact || (event.atMs !== atMs && !this.isRestored))
      this.#sim.violation(`event ${serial} has changed`);
    return event;
  }

  seeRemoval(before: number): void {
    if (before > 0) this.removals.push({ before, seenAt: this.#sim.now });
  }

  seeGap(group: GroupName, gap: EventGap): void {
    this.#sim.trace(`${group} is told of the gap from ${gap.from} to ${gap.to}, key ${gap.key}`);
    this.groups[group].gaps.push({ ...gap, reportedAt: this.#sim.now });
    this.seeRemoval(gap.to);
  }
}

/** What the processes of a seed share. */
export interface Stage<ItsPlan = Plan> {
  readonly sim: Simulation;
  readonly plan: ItsPlan;
  readonly journal: Journal;
}

/** Runs a part of a program, whose calls may fail in any way once its process is ending. */
export async function inProcess(process: Process, part: () => Promise<unknown>): Promise<void> {
  try {
    await Promise.race([part(), process.ended]);
  } catch (error) {
    if (process.isAlive && !process.isClosing) throw error;
  }
}
