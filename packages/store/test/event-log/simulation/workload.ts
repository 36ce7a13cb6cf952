import { isMosaikError } from "@mosaik/primitives";
import {
  calmAfter,
  type Dice,
  type FaultRecord,
  type Machine,
  type Process,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import type { EventLog } from "../../../src/replay/event-log/index.ts";
import { logLimits } from "../../../src/replay/event-log/operations/limits.ts";
import { collect } from "../../jobs/setup.ts";
import { affects, insist } from "../../jobs/simulation/expectations.ts";
import { checkGroup, checkRestoredGroup, isRepeatedInBatch } from "./group-model.ts";
import {
  Commits,
  defineLog,
  Effects,
  inProcess,
  Journal,
  type Stage,
  type Value,
} from "./journal.ts";
import { checkLog, checkRestoredLog } from "./log-model.ts";
import { moveGroup } from "./move.ts";
import {
  type GroupName,
  groupNames,
  hasRetention,
  lowLimits,
  type Plan,
  planOf,
  type Release,
  settings,
} from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Producer } from "./producer.ts";
import { Bookmark, Reader } from "./reader.ts";
import { checkRecording, produceAndRecord, Recorded } from "./recording.ts";
import { Viewer } from "./viewer.ts";
import { WorkerProcess } from "./worker-process.ts";

/** How long the groups and the readers may take to reach the end after the last fault, in milliseconds. */
const endingMsMax = 300_000;

/**
 * Runs an event log through its public API, with producers, readers, views and consumer groups whose handlers misbehave. In the
 * end, all of them must have reached the end of the log, and the journal must fit the models.
 */
export const events: Workload<Plan> = {
  name: "events",
  plan: planOf,
  conditions: (plan) => plan.conditions,
  limits: ({ hasLowLimits }) => (hasLowLimits ? [[logLimits, lowLimits]] : []),
  plantedBugs,
  create: (sim, plan, dice) => new Story({ sim, plan, journal: new Journal(sim) }, dice),
};

class Story implements WorkloadRun {
  readonly #stage: Stage;
  readonly #dice: Dice;
  /** The machine that retries dead letters, discards events, moves a group, and looks at everything in the end. */
  readonly #operator: Machine;
  /** The machines that append and read, each with the places of its followers. */
  readonly #applications = new Map<Machine, Bookmark[]>();
  /** The machines of the workers, each with the release that its next process will run. */
  readonly #installed = new Map<Machine, Release>();
  readonly #producing: Promise<void>[] = [];
  readonly #acting = Promise.withResolvers<void>();
  /** What the models have found. Other workloads may cause more faults after that. */
  readonly #verdict: string[] = [];

  constructor(stage: Stage, dice: Dice) {
    const { sim, plan } = stage;
    this.#stage = stage;
    this.#dice = dice;
    sim.sets.push(
      // The last is where the view keeps its checkpoints.
      { collections: [defineLog(plan).name, Commits.name, Effects.name, "view.folded.v1"] },
      { collections: [Recorded.name] },
    );
    this.#operator = sim.addMachine({ name: "events operator", isSpared: true });
    for (let slot = 0; slot < 2; slot++) {
      const bookmarks = [new Bookmark(), new Bookmark(), new Bookmark()];
      const machine = sim.addMachine({
        name: `events application ${slot}`,
        program: (process) => void inProcess(process, () => this.#use(process, bookmarks)),
      });
      this.#applications.set(machine, bookmarks);
    }
    for (let slot = 0; slot < plan.workers; slot++) {
      const machine: Machine = sim.addMachine({
        name: `events worker ${slot}`,
        program: (process) =>
          new WorkerProcess(stage, process, this.#installed.get(machine) ?? "new"),
      });
      this.#installed.set(machine, plan.releases[0]);
    }
  }

  async start(): Promise<void> {
    await this.#stage.sim.untilSettled();
    const machines = [this.#operator, ...this.#applications.keys(), ...this.#installed.keys()];
    await Promise.all(machines.map((machine) => machine.start()));
    const log = await this.#open(this.#process);
    while ((await log.status()).groups.length < groupNames.length) await this.#stage.sim.sleep(50);
  }

  async act(): Promise<void> {
    this.#acting.resolve();
    const log = await this.#open(this.#process);
    if (this.#stage.plan.hasFailingWorker) {
      const victim = this.#dice.pick([...this.#installed.keys()]);
      const ms = this.#dice.between(settings.busyMs / 2, 2 * settings.busyMs);
      void this.#stage.sim.inflict("throwing-handlers", { victim, ms });
    }
    await Promise.all([this.#deploy(), this.#move(log), this.#operate(log), this.#runOldScript()]);
  }

  async settle(): Promise<void> {
    const { sim, journal } = this.#stage;
    const { node } = this.#process;
    const log = await this.#open(this.#process);
    while (this.#producing.length > 0) await Promise.all(this.#producing.splice(0));
    // Even after a late restore, a new event then has the offset of one that was taken back.
    if (journal.isRestored) await new Producer(this.#stage, this.#process, log).appendOne();
    await this.#appendAfterRecovery(log);
    await this.#untilDone(log);
    // A gap adds to the lag only once a worker has a slot for it, and all slots may be taken by handlers that hang.
    await sim.sleep(settings.hangMs);
    await this.#untilDone(log);
    const reader = new Reader(this.#stage, this.#process, log);
    const kept = await insist(sim, () => reader.replay());
    await insist(sim, () => reader.resumeAfterReplaced(kept));
    await new Viewer(this.#stage, this.#process).lookOnce(kept);
    await checkRecording(this.#stage, this.#process);
    const end = await insist(sim, () => log.status());
    journal.seeRemoval(end.firstOffset);
    const read = async (definition: typeof Commits) =>
      new Map(await insist(sim, async () => collect((await node.open(definition)).entries())));
    this.#verdict.push(
      ...(journal.isRestored
        ? checkRestoredLog(kept, [...this.#applications.values()].flat())
        : checkLog(this.#stage, end, await read(Commits))),
    );

    const faults = this.#faults;
    const ending = { nextOffset: end.nextOffset, effects: await read(Effects), faults };
    for (const name of groupNames) {
      const group = journal.groups[name];
      const status = end.groups.find((one) => one.name === name);
      group.end = status && { status, deadLetters: new Set(await this.#deadLetters(log, name)) };
      const problems = journal.isRestored
        ? checkRestoredGroup(group, kept.events)
        : checkGroup(this.#stage, name, ending);
      for (const problem of problems) this.#verdict.push(`in the group ${name}, ${problem}`);
      sim.count("eventRuns", group.runs.length);
      sim.count("deadEvents", group.errors.size);
      sim.count("retriedEvents", group.retried.size);
      sim.count("discardedEvents", group.discarded.size + (group.move?.result?.discarded ?? 0));
      sim.count("gapsOfGroups", group.gaps.length);
      sim.count("gapsOfKeys", group.gaps.filter(({ key }) => key !== undefined).length);
      sim.count(
        "repeatedBatches",
        group.runs.filter((run) => isRepeatedInBatch(run, group.runs)).length,
      );
    }
    sim.count("events", end.nextOffset);
    sim.count("acknowledgedTransactions", ending.effects.size);
  }

  check(): string[] {
    return this.#verdict;
  }

  get #process(): Process {
    return this.#operator.runningProcess;
  }

  get #faults(): FaultRecord[] {
    return this.#stage.sim.faults.filter((fault) => affects(fault, [...this.#installed.keys()]));
  }

  /** No earlier fault excuses what happens to these events, so they show whether the groups have fully recovered. */
  async #appendAfterRecovery(log: EventLog<Value>): Promise<void> {
    const { sim } = this.#stage;
    // Handlers may still pause their workers, so this does not wait for faults that begin later.
    const faults = this.#faults;
    if (faults.length === 0) return;
    await sim.expect("the faults are over", () => sim.now > calmAfter(faults));
    const producer = new Producer(this.#stage, this.#process, log);
    for (let left = settings.recoveredEvents; left > 0; left--) await producer.appendOne();
  }

  #open({ node }: Process): Promise<EventLog<Value>> {
    return insist(this.#stage.sim, () => node.open(defineLog(this.#stage.plan)));
  }

  async #use(process: Process, bookmarks: readonly Bookmark[]): Promise<void> {
    const log = await this.#open(process);
    await this.#acting.promise;
    const reader = new Reader(this.#stage, process, log);
    const producer = new Producer(this.#stage, process, log);
    this.#producing.push(inProcess(process, () => producer.run()));
    await Promise.all([
      ...bookmarks.map((bookmark, at) => reader.follow(bookmark, at === 0)),
      reader.browse(),
      new Viewer(this.#stage, process).run(),
      produceAndRecord(this.#stage, process),
    ]);
  }

  /** Rolls each release out to one worker after the other, so that releases run side by side. */
  async #deploy(): Promise<void> {
    const { sim, plan } = this.#stage;
    for (const release of plan.releases.slice(1)) {
      for (const machine of this.#installed.keys()) {
        await sim.sleep(this.#dice.between(0, settings.busyMs / 3));
        this.#installed.set(machine, release);
        // A machine that is down gets the release when it starts.
        await machine.restart("close", this.#dice.between(0, 300));
      }
    }
  }

  /** Opens the log with a definition that keeps almost nothing. The model knows only the retention of the plan. */
  async #runOldScript(): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    await sim.sleep(sim.dice("old script").between(0, settings.busyMs));
    // A restore may have taken the log away, and the script would then create it.
    if (journal.isRestored) return;
    const Old = defineLog({ ...plan, retain: { forMs: 1, bytes: 1 } });
    await insist(sim, () => this.#process.node.open(Old));
  }

  /** Moves a group back or ahead, under its running workers. */
  async #move(log: EventLog<Value>): Promise<void> {
    const { sim, journal } = this.#stage;
    await sim.sleep(this.#dice.between(0, settings.busyMs));
    // A move near the end leaves unfinished events on both sides of its position.
    const offsets = [...journal.log.keys()].slice(this.#dice.chance(0.5) ? -20 : 0);
    const [offset = 0] = this.#dice.sample(offsets, 1);
    await moveGroup(this.#stage, log, offset);
  }

  /** Watches what the retention removes, discards unfinished events, and retries some dead letters. */
  async #operate(log: EventLog<Value>): Promise<void> {
    const { sim, journal } = this.#stage;
    for (; sim.isStormy; await sim.sleep(300)) {
      journal.seeRemoval((await insist(sim, () => log.status())).firstOffset);
      const name = this.#dice.pick(groupNames);
      if (name !== "replay" && this.#dice.chance(0.5)) await this.#discard(log, name);
      // Each retry of a killer would cost five more processes.
      const offsets = this.#dice
        .some(await this.#deadLetters(log, name), 0.5)
        .filter((offset) => journal.log.get(offset)?.behaviour !== "kills");
      if (offsets.length === 0) continue;
      sim.trace(`retry ${offsets} in ${name}`);
      for (const offset of offsets) journal.groups[name].retried.add(offset);
      await insist(sim, () => log.consumerGroup(name).retry(offsets)).catch((error: unknown) => {
        if (!isMosaikError(error) || error.data["reason"] !== "moving") throw error;
      });
    }
  }

  /** Gives up a few events that are running, have failed or wait for their key. */
  async #discard(log: EventLog<Value>, name: GroupName): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    const { runs, discarded } = journal.groups[name];
    const unfinished = runs.slice(-30).filter(({ hasSucceeded }) => !hasSucceeded);
    const offsets = this.#dice.sample(unfinished, 2).map(({ offset }) => offset);
    // Such an event may wait in the cursor of its key. The offset of a gap would discard all of that gap.
    const { key } = journal.log.get(offsets[0] ?? -1) ?? {};
    const sameKey = [...journal.log].filter(([, event]) => key !== undefined && event.key === key);
    if (!hasRetention(plan))
      offsets.push(...this.#dice.sample(sameKey.slice(-20), 1).map(([offset]) => offset));
    // After a restore, such an offset may have become that of a gap.
    if (offsets.length === 0 || journal.isRestored) return;
    sim.trace(`discard ${offsets} in ${name}`);
    let calls = 0;
    const reported = await insist(sim, () => {
      calls++;
      return log.consumerGroup(name).discard(offsets);
    });
    for (const offset of calls === 1 ? reported : offsets) discarded.add(offset);
  }

  /** Notes the dead letters of a group in the journal, and returns their offsets. */
  async #deadLetters(log: EventLog<Value>, name: GroupName): Promise<number[]> {
    const { sim, journal } = this.#stage;
    const letters = await insist(sim, () => collect(log.consumerGroup(name).deadLetters()));
    const { errors } = journal.groups[name];
    for (const letter of letters) {
      const { offset, value, gap, error } = letter;
      if (gap !== undefined) journal.seeGap(name, gap);
      else if (value === undefined) sim.violation(`the dead letter ${offset} has no value`);
      else if (errors.get(offset)?.error !== error) errors.set(offset, { error, seenAt: sim.now });
      journal.groups[name].attempts.set(offset, letter.attempts);
      if (value !== undefined) journal.see(value, letter);
    }
    return letters.map(({ offset }) => offset);
  }

  /** Waits until no group has a lag, and the followers have reached the end. */
  async #untilDone(log: EventLog<Value>): Promise<void> {
    const { sim } = this.#stage;
    const bookmarks = [...this.#applications.values()].flat();
    for (const endMs = sim.now + endingMsMax; ; await sim.sleep(500)) {
      const status = await insist(sim, () => log.status());
      const { nextOffset, groups } = status;
      const isDone =
        groups.every(({ lag }) => lag === 0) &&
        bookmarks.every((bookmark) => bookmark.nextOffset === nextOffset);
      if (isDone) return;
      if (sim.now > endMs)
        return sim.violation(
          `not all have reached the end: ${JSON.stringify({ status, bookmarks })}`,
        );
    }
  }
}
