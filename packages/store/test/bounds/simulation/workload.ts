import { isMosaikError } from "@mosaik/primitives";
import {
  type Conditions,
  type Dice,
  faultNames,
  type Machine,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { insist } from "../../jobs/simulation/expectations.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { type Subject, subjects } from "./subjects.ts";

/** For this long, items are added and faults begin, in milliseconds. */
const busyMs = 6_000;
/** No definition states a higher bound than this, apart from `Infinity`. */
const itemsMax = 8;

/**
 * A service fills collections that keep their newest items. A script writes to them too, with old definitions that keep
 * less, more or everything, or that say nothing. An operator configures some of the collections meanwhile.
 */
export const definitions: Workload<Partial<Conditions>> = {
  name: "definitions",
  plan: (dice, seed) => ({
    dataNodes: seed % 3 === 0 ? 1 : 3,
    isDurable: dice.chance(0.85),
    snapshotEntries: dice.pick([40, 10_000]),
    faults: seed % 3 === 0 ? [] : dice.sample(faultNames, dice.between(1, 5)),
    stormMs: busyMs,
  }),
  conditions: (plan) => plan,
  plantedBugs,
  create: (sim, _plan, dice) => new DefinitionsRun(sim, dice),
};

/** What is known about the bound of one collection, and about the items that it must still have. */
class Model {
  /** The bound that is in force lies between these two. */
  lowest: number;
  highest: number;
  /** The number of items whose writes have begun. */
  items = 0;
  /** No bound that may have been in force has ever excluded the items from this serial number on. */
  keptFrom = 0;
  #configuration: "none" | "sent" | "stored" = "none";

  constructor(bound: number) {
    this.lowest = bound;
    this.highest = bound;
  }

  get mayBeConfigured(): boolean {
    return this.#configuration !== "none";
  }

  /** A definition that states a bound is about to be used. */
  mayRaise(stated: number | undefined): void {
    if (stated === undefined || !Number.isFinite(stated)) return;
    if (this.#configuration !== "stored") this.highest = Math.max(this.highest, stated);
  }

  /** That definition has been opened. */
  opened(stated: number | undefined): void {
    if (stated === undefined || !Number.isFinite(stated)) return;
    if (this.#configuration === "none") this.lowest = Math.max(this.lowest, stated);
  }

  configuring(bound: number): void {
    this.#configuration = "sent";
    this.lowest = Math.min(this.lowest, bound);
    this.keptFrom = Math.max(this.keptFrom, this.items - this.lowest);
  }

  configured(bound: number): void {
    this.#configuration = "stored";
    this.lowest = bound;
    this.highest = bound;
  }

  /** Returns the serial number of an item whose write begins. */
  adding(): number {
    this.keptFrom = Math.max(this.keptFrom, this.items + 1 - this.lowest);
    return this.items++;
  }
}

/** One collection, with the bound that the definition of the service states. */
interface Story {
  readonly subject: Subject;
  readonly bound: number;
  readonly model: Model;
}

class DefinitionsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #service: Machine;
  readonly #script: Machine;
  readonly #stories: readonly Story[];
  /** The collections of which the service has been told that a definition omits their bound. */
  readonly #omissions = new Set<unknown>();

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#service = sim.addMachine({
      name: "definitions service",
      isSpared: true,
      program: () => ({
        logged: (message, facts) => {
          if (message.includes(" omits ")) this.#omissions.add(facts?.["collection"]);
        },
      }),
    });
    this.#script = sim.addMachine({ name: "script with an old definition", isSpared: true });
    this.#stories = subjects.map((subject) => {
      const bound = dice.between(3, 5);
      return { subject, bound, model: new Model(bound) };
    });
    sim.sets.push({ collections: subjects.map(({ name }) => name) });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#service.start(), this.#script.start()]);
    await Promise.all(this.#stories.map((story) => this.#open(story)));
  }

  async act(): Promise<void> {
    await Promise.all(this.#stories.flatMap((story) => [this.#fill(story), this.#operate(story)]));
  }

  /** Enough further items fill each collection, which then shows the bound that is in force. */
  async settle(): Promise<void> {
    const finish = async (story: Story): Promise<void> => {
      const { subject, model } = story;
      const opened = await this.#open(story);
      for (let left = itemsMax + 1; left > 0; left--) {
        const serial = model.adding();
        await this.#insist(() => opened.add(serial));
      }
      const { length } = await this.#checkKept(story);
      if (this.#sim.areSetsIntact && length > model.highest)
        this.#sim.violation(
          `${subject.name} keeps ${length} items, but its bound is at most ${model.highest}`,
        );
    };
    await Promise.all(this.#stories.map(finish));
  }

  check(): string[] {
    return [];
  }

  /** Adds one item after the other, so that their order is known. */
  async #fill(story: Story): Promise<void> {
    const { subject, model } = story;
    const [sim, dice] = [this.#sim, this.#dice];
    for (; sim.isStormy; await sim.sleep(dice.between(100, 800))) {
      const isScript = dice.chance(0.6);
      const node = (isScript ? this.#script : this.#service).runningProcess.node;
      const stated = isScript
        ? dice.pick([undefined, 1, 2, dice.between(3, itemsMax), Number.POSITIVE_INFINITY])
        : story.bound;
      const release = subject.define(stated);
      model.mayRaise(stated);
      const opened = dice.chance(0.6) ? await this.#insist(() => release.open(node)) : undefined;
      if (opened !== undefined) model.opened(stated);
      const serial = model.adding();
      sim.trace(`add ${serial} to ${subject.name} with a definition that keeps ${stated}`);
      await this.#insist(() => opened?.add(serial) ?? release.addInTransaction(node, serial));
      if (isScript) sim.count("oldDefinitions");
      await this.#checkKept(story);
    }
  }

  async #operate(story: Story): Promise<void> {
    const { subject, model } = story;
    if (this.#dice.chance(0.4)) return;
    await this.#sim.sleep(this.#dice.between(0, busyMs));
    const bound = this.#dice.between(1, itemsMax);
    const opened = await this.#open(story);
    this.#sim.trace(`configure ${subject.name} to keep ${bound}`);
    model.configuring(bound);
    await this.#insist(() => opened.configure(bound)).catch((error: unknown) => {
      if (this.#sim.areSetsIntact || !isMosaikError(error, "NOT_FOUND")) throw error;
    });
    model.configured(bound);
    this.#sim.count("configurations");
  }

  /** Returns the items of a collection, and checks that it has all that its bounds have kept. No write may be under way. */
  async #checkKept(story: Story): Promise<number[]> {
    const { subject, model } = story;
    // This definition states nothing, so that looking does not fix a bound that was lowered.
    const reader = await this.#insist(() =>
      subject.define(undefined).open(this.#service.runningProcess.node),
    );
    const kept = await this.#insist(() => reader.read());
    // A restore takes back items and settings alike.
    if (!this.#sim.areSetsIntact) return kept;
    if (!model.mayBeConfigured && !this.#omissions.has(subject.name))
      this.#sim.violation(`a definition that omits the bound of ${subject.name} got no warning`);
    for (let serial = model.keptFrom; serial < model.items; serial++) {
      if (kept.includes(serial)) continue;
      this.#sim.violation(
        `${subject.name} has lost the item ${serial}, which its bounds keep; it has [${kept}]`,
      );
      break;
    }
    return kept;
  }

  #open({ subject, bound }: Story) {
    return this.#insist(() => subject.define(bound).open(this.#service.runningProcess.node));
  }

  /** A transaction that faults hold up can also run out of time. */
  async #insist<Value>(call: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await insist(this.#sim, call);
      } catch (error) {
        if (!isMosaikError(error, "TIMEOUT")) throw error;
      }
    }
  }
}
