import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import type { EventLog, EventPosition, EventStart } from "../../../src/replay/event-log/index.ts";
import { collect } from "../../jobs/setup.ts";
import { expectedCodes } from "../../jobs/simulation/expectations.ts";
import type { EventFacts, Reading, Stage, Value } from "./journal.ts";

/** What a reader has read. That of a follower outlives the processes of its machine. */
export class Bookmark {
  after: EventPosition | undefined;
  nextOffset = 0;
  readonly events = new Map<number, EventFacts>();
}

/** Reads the log in all possible ways. */
export class Reader {
  readonly #stage: Stage;
  readonly #process: Process;
  readonly #log: EventLog<Value>;

  constructor(stage: Stage, process: Process, log: EventLog<Value>) {
    this.#stage = stage;
    this.#process = process;
    this.#log = log;
  }

  /** Reads on after a bookmark, for as long as the process lives. A restless follower often aborts and resumes. */
  async follow(bookmark: Bookmark, isRestless: boolean): Promise<void> {
    const { after } = bookmark;
    const { dice, clock } = this.#process;
    const abort = new AbortController();
    if (isRestless && this.#stage.sim.isStormy)
      clock.after(dice.between(0, 300), () => abort.abort());
    try {
      await this.#read(
        after ? { after } : { offset: 0 },
        true,
        Number.POSITIVE_INFINITY,
        bookmark,
        abort.signal,
      );
    } catch (error) {
      if (!this.#stage.journal.isRestored || !isMosaikError(error, "DATA_LOST")) throw error;
      this.#stage.sim.count("rolledBackReaders");
      return this.follow(Object.assign(bookmark, new Bookmark()), isRestless);
    }
    if (abort.signal.aborted) return this.follow(bookmark, isRestless);
    throw new Error("a reader has stopped following");
  }

  /** Reads some events from one random start after the other, until the faults stop beginning. */
  async browse(): Promise<void> {
    const { sim, journal } = this.#stage;
    const { dice, clock } = this.#process;
    while (sim.isStormy) {
      const [{ offset = 0, atMs = 0 } = {}] = dice.sample([...journal.log.values()], 1);
      const start = dice.pick<EventStart>([
        "first",
        "latest",
        { offset },
        { since: new Date(atMs) },
      ]);
      try {
        await this.#read(start, dice.chance(0.5), dice.pick([5, 50, 1_000]), new Bookmark());
      } catch (error) {
        const codes = [...expectedCodes, ...(journal.isRestored ? ["DATA_LOST", "NOT_FOUND"] : [])];
        if (!isMosaikError(error) || !codes.includes(error.code)) throw error;
      }
      await sleep(clock, dice.between(0, 500));
    }
  }

  /** Reads all that the log has. */
  async replay(): Promise<Bookmark> {
    const bookmark = new Bookmark();
    await this.#read({ offset: 0 }, false, Number.POSITIVE_INFINITY, bookmark);
    return bookmark;
  }

  /** Comes back like a reader that was away while a restore replaced its last event. It must be told of the loss. */
  async resumeAfterReplaced(kept: Bookmark): Promise<void> {
    const { sim, journal } = this.#stage;
    const replaced = [...journal.positions].filter(
      ([event, { offset }]) => (kept.events.get(offset) ?? event) !== event,
    );
    for (const [, after] of this.#process.dice.sample(replaced, 3)) {
      try {
        await collect(this.#log.read({ start: { after }, follow: false }));
        sim.violation(`a reader goes on after ${after.offset}, which a restore has replaced`);
      } catch (error) {
        // The retention may have passed the position meanwhile.
        if (isMosaikError(error, "EVENTS_MISSED")) continue;
        if (!isMosaikError(error, "DATA_LOST")) throw error;
        sim.count("replacedPositions");
      }
    }
  }

  async #read(
    start: EventStart,
    follow: boolean,
    limit: number,
    bookmark: Bookmark,
    signal?: AbortSignal,
  ) {
    const { sim, journal } = this.#stage;
    const process = this.#process;
    const { dice, clock, machine } = process;
    const reading: Reading = { process, start, beganAt: sim.now };
    journal.readings.push(reading);
    sim.trace(`${machine.name} reads from ${JSON.stringify(start)}`);
    const pass = (from: number, to: number): void => {
      const { passed = { from, to: from } } = reading;
      if (passed.to !== from || to <= from)
        sim.violation(`${machine.name} has read up to ${passed.to}, and then ${from} to ${to}`);
      reading.passed = { from: passed.from, to };
      bookmark.nextOffset = to;
    };
    const events = this.#log.read({
      start,
      follow,
      signal,
      onGap: ({ from, to }) => {
        sim.trace(`${machine.name} is told of the gap from ${from} to ${to}`);
        sim.count("gapsOfReaders");
        reading.beginsWithGap ??= true;
        journal.seeRemoval(to);
        pass(from, to);
      },
    });
    const isSlow = !machine.isSpared && dice.chance(0.4);
    let left = limit;
    for await (const { value, version, ...info } of events) {
      if (reading.passed === undefined && start === "first") journal.seeRemoval(info.offset);
      reading.beginsWithGap ??= false;
      const event = journal.see(value, info);
      // The other readers of this node must not see this change.
      value.padding += "!";
      bookmark.events.set(info.offset, event);
      pass(info.offset, info.offset + 1);
      bookmark.after = { offset: info.offset, version };
      if (!journal.positions.has(event)) journal.positions.set(event, bookmark.after);
      if (--left === 0) return;
      if (isSlow && dice.chance(0.05)) await sleep(clock, dice.between(0, 2_000));
    }
    reading.isComplete = !follow && !process.isClosing;
  }
}
