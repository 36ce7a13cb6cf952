import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { defineView, type LogView } from "../../../src/work/view/index.ts";
import { expectedCodes } from "../../jobs/simulation/expectations.ts";
import { defineLog, type Stage } from "./journal.ts";
import type { Bookmark } from "./reader.ts";

interface Entry {
  /** It makes a checkpoint span several writes. */
  readonly padding: string;
  readonly folded: { readonly offset: number; readonly serial: number }[];
}

/**
 * Folds a view that lists the events which it has folded. The journal knows one event for each offset, so all views
 * that pass the check are equal at the same offset, unless they say that they have missed events.
 */
export class Viewer {
  readonly #stage: Stage;
  readonly #process: Process;

  constructor(stage: Stage, process: Process) {
    this.#stage = stage;
    this.#process = process;
  }

  /** Folds the view again and again, until the faults stop beginning. */
  async run(): Promise<void> {
    const { dice, clock } = this.#process;
    while (this.#stage.sim.isStormy) {
      await using view = this.#fold();
      for (let looks = dice.between(1, 20); looks > 0; looks--) {
        await sleep(clock, dice.between(0, 300));
        if (dice.chance(0.3)) await this.#catchUp(view);
        this.#check(view);
      }
    }
  }

  /** Folds the view once, as a node does that starts late. Even after a restore, it must fit what the log has kept. */
  async lookOnce(kept: Bookmark): Promise<void> {
    await using view = this.#fold();
    await view.when.ready();
    this.#check(view);
    const folded = [...view.entries()].flatMap(([, entry]) => entry.folded);
    const isSame = folded.every(
      ({ offset, serial }) => (kept.events.get(offset)?.serial ?? serial) === serial,
    );
    if (!isSame || view.nextOffset < kept.nextOffset)
      this.#stage.sim.violation("a view differs from its log");
  }

  #fold(): LogView<Entry> {
    const Folded = defineView("folded", {
      from: defineLog(this.#stage.plan),
      key: (_, { offset }) => `${offset % 4}`,
      initial: (): Entry => ({ padding: "x".repeat(40_000), folded: [] }),
      reduce: (entry, { serial }, { offset }) => {
        entry.folded.push({ offset, serial });
        return entry;
      },
    });
    return this.#process.node.views.fold(Folded);
  }

  async #catchUp(view: LogView<Entry>): Promise<void> {
    const { sim, journal } = this.#stage;
    const end = Math.max(-1, ...journal.log.keys()) + 1;
    try {
      await view.catchUp();
      if (view.nextOffset < end && !journal.isRestored)
        sim.violation(`a view has caught up before the offset ${end}`);
    } catch (error) {
      if (!isMosaikError(error) || !expectedCodes.includes(error.code)) throw error;
    }
  }

  #check(view: LogView<Entry>): void {
    const { sim, plan, journal } = this.#stage;
    const { nextOffset, missed, error } = view;
    if (error !== undefined) throw error;
    let count = 0;
    for (const [, { folded }] of view.entries()) {
      for (const [at, { offset, serial }] of folded.entries()) {
        const event = journal.events[serial];
        if (event !== undefined) journal.place(event, offset);
        if (offset >= nextOffset || offset <= (folded[at - 1]?.offset ?? -1))
          sim.violation(`a view at ${nextOffset} has folded the offset ${offset} out of turn`);
      }
      count += folded.length;
    }
    if (count + missed !== nextOffset)
      sim.violation(`a view at ${nextOffset} has folded ${count} events and missed ${missed}`);
    if (missed > 0 && (plan.retain.forMs ?? plan.retain.bytes) === undefined)
      sim.violation("a view has missed events of a log that keeps everything");
    sim.count(missed > 0 ? "partialViews" : "completeViews");
  }
}
