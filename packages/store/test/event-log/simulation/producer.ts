import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import type { AppendResult, EventLog } from "../../../src/replay/event-log/index.ts";
import { expectedCodes } from "../../jobs/simulation/expectations.ts";
import {
  Commits,
  defineLog,
  type EventFacts,
  inProcess,
  type Stage,
  type Value,
} from "./journal.ts";
import { type Behaviour, settings } from "./plan.ts";

const changeOfMind = new Error("the transaction is not wanted after all");

/** Appends events in all possible ways, and does not wait for one call before it makes the next. */
export class Producer {
  readonly #stage: Stage;
  readonly #process: Process;
  readonly #log: EventLog<Value>;

  constructor(stage: Stage, process: Process, log: EventLog<Value>) {
    this.#stage = stage;
    this.#process = process;
    this.#log = log;
  }

  /** Produces until the faults stop beginning, and resolves when all its calls have ended. */
  async run(): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    const { dice, clock, machine } = this.#process;
    const calls: Promise<void>[] = [];
    const send = (events: EventFacts[], hasOtherValue = false) =>
      calls.push(inProcess(this.#process, () => this.#insist(events, hasOtherValue)));
    const repeatable = () =>
      journal.events.filter(({ id, process }) => id !== undefined && process.machine === machine);
    // Like an outbox, it repeats what the processes before it have left in doubt.
    for (const event of repeatable()) if (event.confirmedAt === undefined) send([event]);
    while (sim.isStormy) {
      for (let left = dice.between(1, 4); left > 0; left--) {
        const isInTransaction = dice.chance(0.2);
        const count = dice.chance(0.8) ? 1 : dice.between(2, isInTransaction ? 3 : 30);
        // These need more than one write.
        const isBulky = !isInTransaction && count > 8 && count < 12 && dice.chance(0.3);
        const isBurst = count > 3 && dice.chance(plan.burstShare);
        const key = isBurst ? `hot ${dice.between(1, 3)}` : undefined;
        send(Array.from({ length: count }, () => this.#invent(isInTransaction, isBulky, key)));
      }
      // An event that is certainly there may be repeated with another value.
      if (dice.chance(0.2))
        for (const event of dice.sample(repeatable(), 1))
          send([event], event.confirmedAt !== undefined && event.serial % 2 === 0);
      await sleep(clock, dice.between(0, 700));
    }
    await Promise.all(calls);
  }

  /** Appends one more event. */
  appendOne(): Promise<void> {
    return this.#insist([this.#invent(false, false)]);
  }

  #invent(isInTransaction: boolean, isBulky: boolean, key?: string): EventFacts {
    const { sim, journal } = this.#stage;
    const { dice } = this.#process;
    const serial = journal.events.length;
    // An event above 4 KiB becomes a job at once, and one above 32 KiB has a block of its own.
    const paddingLength = dice.chance(0.03) ? dice.pick([5_000, 5_000, 34_000]) : 10;
    const event: EventFacts = {
      serial,
      id: dice.chance(0.6) ? `event ${serial}` : undefined,
      key:
        key ?? dice.pick([undefined, `hot ${dice.between(1, 3)}`, `cold ${dice.between(1, 100)}`]),
      paddingLength: isBulky ? 34_000 : paddingLength,
      behaviour: this.#drawBehaviour(key !== undefined),
      isInTransaction,
      process: this.#process,
      beganAt: sim.now,
      calls: 0,
      refusals: 0,
    };
    journal.events.push(event);
    return event;
  }

  #drawBehaviour(isInBurst: boolean): Behaviour {
    const { plan, journal } = this.#stage;
    const { dice } = this.#process;
    const [behaviour = "quick"] = dice.chance(0.08) ? dice.sample(plan.behaviours, 1) : [];
    if (!behaviour.endsWith("kills")) return behaviour;
    // The few killers are kept for the bursts that come once the workers are quick enough to get batches.
    if (plan.burstShare > 0 && !(isInBurst && journal.events.length > 60)) return "quick";
    const killers = journal.events.filter((event) => event.behaviour.endsWith("kills"));
    return killers.length < settings.killers ? behaviour : "quick";
  }

  /** Sends events, and repeats those that have ids until they are confirmed. */
  async #insist(events: readonly EventFacts[], hasOtherValue = false): Promise<void> {
    const { sim, journal } = this.#stage;
    const { machine, clock } = this.#process;
    const what = `the events ${events.map(({ serial }) => serial)}`;
    sim.trace(`${machine.name} appends ${what}`);
    for (const event of events) event.calls++;
    try {
      const outcomes = await this.#send(events, hasOtherValue ? "y" : "x");
      sim.trace(`${machine.name} has appended ${what} at ${outcomes.map(({ offset }) => offset)}`);
      for (const [at, event] of events.entries()) {
        const outcome = outcomes[at];
        if (outcome !== undefined) journal.place(event, outcome.offset);
        if (outcome?.isNew === false) sim.count("duplicateEvents");
        if (outcome?.isNew === false && event.calls - event.refusals === 1)
          sim.violation(`event ${event.serial} was taken for a duplicate`);
        if (outcome?.hasOtherValue) sim.count("eventsWithOtherValues");
        if (outcome && (outcome.hasOtherValue ?? false) !== hasOtherValue && !journal.isRestored)
          sim.violation(`the value of event ${event.serial} was misjudged when it was repeated`);
        event.confirmedAt ??= sim.now;
      }
    } catch (error) {
      const codes = [...expectedCodes, "CONFLICT"];
      if (error !== changeOfMind && !(isMosaikError(error) && codes.includes(error.code)))
        throw error;
      sim.trace(`${machine.name} has failed to append ${what}: ${error}`);
      // A list that needs several writes may have been appended in part.
      const isOneWrite = events.reduce((sum, event) => sum + event.paddingLength, 0) < 200_000;
      if (isOneWrite && !isMosaikError(error, "UNKNOWN_OUTCOME"))
        for (const event of events) event.refusals++;
      const repeatable = events.filter(({ id }) => id !== undefined);
      if (error === changeOfMind || repeatable.length === 0) return;
      await sleep(clock, 200);
      await this.#insist(repeatable, hasOtherValue);
    }
  }

  /** Makes one call. A transaction tells no offsets. */
  async #send(events: readonly EventFacts[], letter: string): Promise<readonly AppendResult[]> {
    const { node, dice } = this.#process;
    const entries = events.map(({ serial, id, key, paddingLength }) => ({
      value: { serial, padding: letter.repeat(paddingLength) },
      id,
      key,
    }));
    if (events.some(({ isInTransaction }) => isInTransaction)) {
      await node.transaction(async (tx) => {
        // Transactions conflict over this entry, so that their callbacks run again.
        await tx.open(Commits).set("turn", ((await tx.open(Commits).get("turn")) ?? 0) + 1);
        for (const { value, ...options } of entries) {
          await tx.open(defineLog(this.#stage.plan)).append(value, options);
          await tx.open(Commits).set(String(value.serial), 1);
        }
        if (dice.chance(0.15)) throw changeOfMind;
      });
      return [];
    }
    const [first, second] = entries;
    if (first === undefined || second !== undefined) return this.#log.appendMany(entries);
    // An append with a signal does not share its write with others.
    const signal = dice.chance(0.3) ? new AbortController().signal : undefined;
    return [await this.#log.append(first.value, { id: first.id, key: first.key, signal })];
  }
}
