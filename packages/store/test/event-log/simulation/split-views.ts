import { isDeepStrictEqual } from "node:util";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type {
  Dice,
  FaultName,
  Machine,
  Process,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { defineStream } from "@mosaik/streams";
import { z } from "zod";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import {
  defineView,
  type LogView,
  removeEntry,
  type View,
} from "../../../src/replay/view/index.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import { inProcess } from "./journal.ts";
import { splitViewBugs } from "./planted-bugs.ts";

interface Plan {
  /** The events, which repeat. Each letter is the key of a part, and a dash is a part that is ignored. */
  readonly words: readonly string[];
  readonly faults: readonly FaultName[];
}

/** An event, with the function that throws on it. `key` and `reduce` throw on its last part. */
interface Step {
  readonly serial: number;
  readonly word: string;
  readonly throwsIn: (typeof functions)[number] | undefined;
}

/** An entry is the list of its parts. Both counters say how many parts the entry has folded since then. */
interface Kept {
  readonly serial: number;
  readonly ofEvent: { age: number };
  readonly ofConstant: { age: number };
}

const functions = ["flatMap", "key", "reduce"] as const;
const faults: readonly FaultName[] = [
  "kill-leader",
  "partition",
  "lossy",
  "restart",
  "pause",
  "crash-everything",
];
/** An entry of this length is removed by its next part. */
const partsMax = 12;
/** The offset of an event selects its word, so the model need not know which appends have succeeded. */
const Ticks = defineEventLog("ticks", { schema: z.number() });

/**
 * Folds views with `flatMap`, whose parts share objects and whose functions throw. What their readers and watchers see
 * must equal a model, also if a view has begun with the checkpoint of a view that has stopped.
 */
export const splitViews: Workload<Plan> = {
  name: "split-views",
  plan: (dice) => ({
    words: Array.from({ length: 23 }, () =>
      dice.sample([..."aabbcd-"], dice.between(0, 5)).join(""),
    ),
    faults: dice.sample(faults, 2),
  }),
  conditions: (plan) => ({ faults: plan.faults, faultEveryMs: 5_000, stormMs: 25_000 }),
  excludedFaults: ["restore", "recover"],
  plantedBugs: splitViewBugs,
  create: (sim, plan) => new Viewers(sim, plan),
};

/** The functions of a view, which keep the shared objects of their parts and change them in place. */
function createFunctions() {
  const ofConstant = { age: 0 };
  const split = ({ serial, word, throwsIn }: Step) => {
    if (throwsIn === "flatMap") throw new Error("a mistake in flatMap");
    const kept: Kept = { serial, ofEvent: { age: 0 }, ofConstant };
    return [...word].map((letter, at) => ({
      letter,
      kept,
      throwsIn: at === word.length - 1 ? throwsIn : undefined,
    }));
  };
  type Part = ReturnType<typeof split>[number];
  return {
    split,
    key: ({ letter, throwsIn }: Part) => {
      if (throwsIn === "key") throw new Error("a mistake in key");
      return letter === "-" ? undefined : letter;
    },
    initial: (): Kept[] => [],
    reduce: (entry: Kept[], { kept, throwsIn }: Part) => {
      if (throwsIn === "reduce") throw new Error("a mistake in reduce");
      for (const earlier of entry) {
        earlier.ofEvent.age++;
        earlier.ofConstant.age++;
      }
      return entry.push(kept) > partsMax ? removeEntry : entry;
    },
  };
}

function fails({ word, throwsIn }: Step): boolean {
  if (throwsIn === "reduce") return word !== "" && !word.endsWith("-");
  return throwsIn === "flatMap" || (throwsIn === "key" && word !== "");
}

/** The entries that a view must have after these events. */
function modelOf(steps: readonly Step[]): Map<string, Kept[]> {
  const folded = steps.flatMap((step) => {
    const { serial, word, throwsIn } = step;
    if (fails(step) && throwsIn !== "reduce") return [];
    return [...(fails(step) ? word.slice(0, -1) : word)].map((letter) => ({ letter, serial }));
  });
  const entries = new Map<string, Kept[]>();
  for (const key of "abcd") {
    const parts = folded.filter(({ letter }) => letter === key);
    const length = parts.length % (partsMax + 1);
    if (length === 0) continue;
    const entry = parts.slice(-length).map(({ serial }, at) => {
      const age = length - 1 - at;
      return { serial, ofEvent: { age }, ofConstant: { age } };
    });
    entries.set(key, entry);
  }
  return entries;
}

class Viewers implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #machines: Machine[];
  readonly #acting = Promise.withResolvers<void>();
  readonly #running: Promise<void>[] = [];

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    sim.sets.push({ collections: [Ticks.name, "view.split-log.v1"] });
    this.#machines = [0, 1].map((slot) =>
      sim.addMachine({
        name: `viewer ${slot}`,
        program: (process) => void this.#running.push(inProcess(process, () => this.#run(process))),
      }),
    );
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all(this.#machines.map((machine) => machine.start()));
  }

  async act(): Promise<void> {
    this.#acting.resolve();
  }

  async settle(): Promise<void> {
    while (this.#running.length > 0) await Promise.all(this.#running.splice(0));
  }

  check(): string[] {
    return [];
  }

  async #run(process: Process): Promise<void> {
    await this.#acting.promise;
    do {
      await this.#foldLog(process);
      await this.#foldStream(process);
    } while (this.#sim.isStormy);
  }

  #step(serial: number, throwsIn: Step["throwsIn"]): Step {
    const { words } = this.#plan;
    return { serial, word: words[serial % words.length] ?? "", throwsIn };
  }

  async #foldLog({ node, dice, clock }: Process): Promise<void> {
    const sim = this.#sim;
    const log = await insist(sim, () => node.open(Ticks));
    const { nextOffset } = await insist(sim, () => log.status());
    const mistake = this.#step(nextOffset + dice.between(0, 12), dice.pick(functions));
    const { split, ...others } = createFunctions();
    let firstOffset: number | undefined;
    const Split = defineView("split-log", {
      from: Ticks,
      version: 1,
      flatMap: (_, { offset }) => {
        firstOffset ??= offset;
        return split(offset === mistake.serial ? mistake : this.#step(offset, undefined));
      },
      ...others,
    });
    await using view = node.views.fold(Split);
    for (let left = 10; left > 0 && view.error === undefined; left--) {
      // An iteration is a snapshot, as a checkpoint is, so later events must not show in it.
      const earlier = view.when.ready().met && dice.chance(0.5) ? view.entries() : undefined;
      const steps = this.#stepsOf(view);
      await insist(sim, () => log.append(0));
      await sleep(clock, dice.between(0, 100));
      if (earlier !== undefined) this.#compare("a view of a log", earlier, steps);
    }
    if (firstOffset !== undefined && firstOffset > 0) sim.count("viewsFromCheckpoints");
    if (view.error !== undefined) this.#checkStopped(view, mistake);
  }

  #stepsOf({ nextOffset }: LogView<Kept[]>): Step[] {
    return Array.from({ length: nextOffset }, (_, offset) => this.#step(offset, undefined));
  }

  #checkStopped(view: LogView<Kept[]>, mistake: Step): void {
    const sim = this.#sim;
    if (!fails(mistake) || view.nextOffset !== mistake.serial)
      sim.violation(`a view has stopped at ${view.nextOffset} without a reason`);
    this.#compare("a stopped view", view.unchecked.entries(), [...this.#stepsOf(view), mistake]);
    try {
      view.get("a");
      sim.violation("a view answers although it has stopped");
    } catch (error) {
      if (!isMosaikError(error, "HANDLER_FAILED")) throw error;
    }
    sim.count("stoppedViews");
  }

  /** The producer is on the node of the view, so only a mistake can make the view miss an item. */
  async #foldStream({ node, dice, clock, machine }: Process): Promise<void> {
    const from = defineStream<Step>(`steps-${machine.number}`);
    const { split, ...others } = createFunctions();
    const steps: Step[] = [];
    const Split = defineView("split-stream", {
      from,
      acceptPartial: true,
      flatMap: (step) => {
        steps.push(step);
        return split(step);
      },
      ...others,
    });
    await using producer = node.streams.produce(from);
    await using view = node.views.fold(Split, { producers: "all" });
    await view.when.ready();
    const watching = this.#watch(view, steps);
    for (let serial = 0; serial < 30; serial++) {
      await producer.send(this.#step(serial, drawMistake(dice)));
      if (dice.chance(0.5)) await sleep(clock, dice.between(0, 50));
      if (dice.chance(0.3)) this.#compare("a view of a stream", view.entries(), steps);
    }
    const failed = steps.filter(fails).length;
    if (view.missed !== failed)
      this.#sim.violation(`a view has missed ${view.missed} items, not ${failed}`);
    this.#sim.count("missedItems", failed);
    await view.close();
    await watching;
  }

  /** What a watcher has been told must add up to the view as it was after some item. */
  async #watch(view: View<Kept[]>, steps: readonly Step[]): Promise<void> {
    const told = new Map<string, Kept[]>();
    let known = 0;
    for await (const { changed } of view.watch()) {
      for (const [key, entry] of changed) {
        if (entry === undefined) told.delete(key);
        else told.set(key, entry);
      }
      while (known < steps.length && !isDeepStrictEqual(told, modelOf(steps.slice(0, known))))
        known++;
      this.#compare("a watcher", told, steps.slice(0, known));
    }
  }

  #compare(subject: string, entries: Iterable<[string, Kept[]]>, steps: readonly Step[]): void {
    if (!isDeepStrictEqual(new Map(entries), modelOf(steps)))
      this.#sim.violation(`${subject} differs from its model after ${steps.length} events`);
  }
}

function drawMistake(dice: Dice): Step["throwsIn"] {
  return dice.chance(0.3) ? dice.pick(functions) : undefined;
}
