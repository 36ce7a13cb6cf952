import { type ErrorCode, isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { defineView, type LogView, removeEntry } from "../../../src/replay/view/index.ts";
import { expectedCodes } from "../../jobs/simulation/expectations.ts";
import { defineLog, isOldFormat, type Stage } from "./journal.ts";
import { hasRetention, type Release } from "./plan.ts";
import type { Bookmark } from "./reader.ts";

interface Entry {
  /** It makes a checkpoint span several writes. */
  readonly padding: string;
  readonly folded: { readonly offset: number; readonly serial: number }[];
  /** The entries with odd keys also have their offsets in a set, which cannot be frozen. */
  readonly offsets?: Set<number>;
  /** The offsets of all events but the first. It begins as a part of the constant that `initial` returns. */
  later?: unknown[];
}

/** The initial value of all keys. */
const empty: Entry = { padding: "x".repeat(40_000), folded: [] };

/** How a view is defined. */
interface Variant {
  readonly needs: { readonly version?: number; readonly acceptPartial?: boolean };
  /** The old release stops at an event that it cannot read. */
  readonly release: Release;
}

/** A view, with what was known when it began. */
interface Subject extends Variant {
  readonly view: LogView<Entry>;
  readonly endAtStart: number;
  wasReady: boolean;
}

/**
 * Folds views that list the events which they have folded, and checks that every answer is right or an error with a
 * reason. The journal knows one event for each offset, so all views that pass the check are equal at the same offset,
 * unless they accept partial answers. The viewer also tries to change every value that it gets.
 */
export class Viewer {
  readonly #stage: Stage;
  readonly #process: Process;

  constructor(stage: Stage, process: Process) {
    this.#stage = stage;
    this.#process = process;
  }

  /** Folds views again and again, until the faults stop beginning. */
  async run(): Promise<void> {
    const { dice, clock } = this.#process;
    while (this.#stage.sim.isStormy) {
      const subject = this.#fold({
        needs: dice.pick([
          {},
          { version: 1 },
          { version: 1 },
          { version: 1, acceptPartial: true },
          { acceptPartial: true },
        ]),
        release: dice.chance(0.2) ? "old" : "new",
      });
      await using view = subject.view;
      this.#check(subject);
      for (let looks = dice.between(1, 20); looks > 0 && view.error === undefined; looks--) {
        await sleep(clock, dice.between(0, 300));
        if (dice.chance(0.3)) await this.#catchUp(subject);
        this.#check(subject);
      }
    }
  }

  /** Folds a view once, as a node does that starts late. Even after a restore, it must fit what the log has kept. */
  async lookOnce(kept: Bookmark): Promise<void> {
    const subject = this.#fold({ needs: { version: 1, acceptPartial: true }, release: "new" });
    await using view = subject.view;
    await view.when.ready();
    this.#check(subject);
    const folded = [...view.entries()].flatMap(([, entry]) => entry.folded);
    const isSame = folded.every(
      ({ offset, serial }) => (kept.events.get(offset)?.serial ?? serial) === serial,
    );
    if (!isSame || view.nextOffset < kept.nextOffset)
      this.#stage.sim.violation("a view differs from its log");
    await this.#checkRemoval();
  }

  /** Only the marker removes an entry. A `reduce` that returns nothing never gets past an event. */
  async #checkRemoval(): Promise<void> {
    const { sim, plan } = this.#stage;
    const { node, dice } = this.#process;
    const isForgetful = dice.chance(0.5);
    const Removed = defineView("removed", {
      from: defineLog(plan, "new"),
      acceptPartial: true,
      initial: () => 0,
      // The cast stands for a program without types.
      reduce: (count) => (isForgetful ? (undefined as never) : count === 0 ? 1 : removeEntry),
    });
    await using view = node.views.fold(Removed);
    try {
      await view.when.ready();
    } catch (error) {
      if (isForgetful && isMosaikError(error, "HANDLER_FAILED")) return;
      throw error;
    }
    const folded = view.nextOffset - view.missed;
    if (isForgetful && folded > 0) sim.violation("a view has accepted undefined from reduce");
    if (view.size !== folded % 2)
      sim.violation("a view has not removed its entry at every second event");
  }

  #fold(variant: Variant): Subject {
    const { plan } = this.#stage;
    const { needs, release } = variant;
    const Folded = defineView("folded", {
      // A view that needs the whole log can only be defined with a definition that does not mention the retention.
      from: defineLog(needsWholeLog(variant) ? { ...plan, retain: {} } : plan, release),
      ...needs,
      key: (_, { offset }) => `${offset % 4}`,
      initial: () => empty,
      reduce: (entry, { serial }, { offset }): Entry => {
        entry.folded.push({ offset, serial });
        entry.later?.push(offset);
        const next = entry.later === undefined ? { ...entry, later: empty.folded } : entry;
        if (offset % 2 === 0) return next;
        return { ...next, offsets: (entry.offsets ?? new Set<number>()).add(offset) };
      },
    });
    const view = this.#process.node.views.fold(Folded);
    return { ...variant, view, endAtStart: this.#knownEnd, wasReady: false };
  }

  get #knownEnd(): number {
    return Math.max(-1, ...this.#stage.journal.log.keys()) + 1;
  }

  async #catchUp({ view }: Subject): Promise<void> {
    const { sim, journal } = this.#stage;
    const end = this.#knownEnd;
    try {
      await view.catchUp();
      if (view.nextOffset < end && !journal.isRestored)
        sim.violation(`a view has caught up before the offset ${end}`);
    } catch (error) {
      if (error === view.error) return; // the next check judges it
      if (!isMosaikError(error) || !expectedCodes.includes(error.code)) throw error;
    }
  }

  #check(subject: Subject): void {
    let entries: [string, Entry][];
    try {
      entries = [...subject.view.entries()];
    } catch (error) {
      if (!isMosaikError(error) || !this.#mayThrow(subject, error.code)) throw error;
      return this.#stage.sim.count(error === subject.view.error ? "stoppedViews" : "unreadyViews");
    }
    subject.wasReady = true;
    this.#checkAnswer(subject, entries);
    for (const [, { folded, offsets }] of entries) {
      Reflect.set(folded, "length", 0); // which has no effect if it is frozen
      offsets?.clear();
    }
  }

  /** Whether a view has a reason to give no answer. Lag is no reason. */
  #mayThrow(subject: Subject, code: ErrorCode): boolean {
    const { plan, journal } = this.#stage;
    switch (code) {
      case "UNAVAILABLE":
        return !subject.wasReady || journal.isRestored;
      case "EVENTS_MISSED":
        return hasRetention(plan) && subject.needs.acceptPartial !== true;
      case "INVALID_CONFIG":
        return hasRetention(plan) && needsWholeLog(subject);
      case "UNREADABLE_VALUE": {
        const next = journal.log.get(subject.view.nextOffset);
        const isUnreadable = next === undefined || journal.isRestored || !isOldFormat(next);
        return subject.release === "old" && isUnreadable;
      }
      default:
        return false;
    }
  }

  #checkAnswer(subject: Subject, entries: readonly [string, Entry][]): void {
    const { sim, plan, journal } = this.#stage;
    const { nextOffset, missed, error } = subject.view;
    if (error !== undefined) sim.violation(`a view answers although it has stopped: ${error.code}`);
    if (nextOffset < subject.endAtStart && !journal.isRestored)
      sim.violation(`a view that began at ${subject.endAtStart} answers at ${nextOffset}`);
    if (hasRetention(plan) && needsWholeLog(subject) && !journal.isRestored)
      sim.violation("a view that needs the whole log was not refused despite the retention");
    let count = 0;
    for (const [key, { folded, offsets, later }] of entries) {
      if (later?.length !== folded.length - 1)
        sim.violation(`the entry ${key} shares a list with another entry`);
      for (const [at, { offset, serial }] of folded.entries()) {
        const event = journal.events[serial];
        if (event !== undefined) journal.place(event, offset);
        const isInTurn = offset < nextOffset && offset > (folded[at - 1]?.offset ?? -1);
        if (!isInTurn || key !== `${offset % 4}`)
          sim.violation(`a view at ${nextOffset} has folded the offset ${offset} out of turn`);
        if (offsets?.has(offset) === false) sim.violation(`a caller has changed the entry ${key}`);
      }
      count += folded.length;
    }
    if (count + missed !== nextOffset)
      sim.violation(`a view at ${nextOffset} has folded ${count} events and missed ${missed}`);
    if (missed > 0 && subject.needs.acceptPartial !== true)
      sim.violation("a view answers although it has missed events");
    if (missed > 0 && !hasRetention(plan))
      sim.violation("a view has missed events of a log that keeps everything");
    sim.count(missed > 0 ? "partialViews" : "completeViews");
  }
}

function needsWholeLog({ needs }: Variant): boolean {
  return needs.version === undefined && needs.acceptPartial !== true;
}
