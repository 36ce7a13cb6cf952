import type { Machine, Process, Program, Simulation } from "@mosaik/simulator";
import type { LogView } from "../../../../src/replay/view/index.ts";
import type { History, ViewLife } from "./history.ts";
import type { Ending } from "./plan.ts";
import type { Releases } from "./releases.ts";
import type { Entry, Version } from "./rules.ts";

/** A machine whose processes each fold one version of the view, and note all its answers. */
export class FoldingMachine {
  readonly #sim: Simulation;
  readonly #history: History;
  readonly #releases: Releases;
  readonly #machine: Machine;
  #version: Version = 1;
  #life: ViewLife | undefined;

  constructor(sim: Simulation, history: History, releases: Releases, index: number) {
    this.#sim = sim;
    this.#history = history;
    this.#releases = releases;
    const program = (process: Process): Program => this.#run(process);
    this.#machine = sim.addMachine({ name: `folding machine ${index}`, program });
  }

  get version(): Version {
    return this.#version;
  }

  /** Whether the view of its present process has answered, with at least so many events. */
  hasFolded(events: number): boolean {
    return (this.#life?.answers.at(-1)?.nextOffset ?? -1) >= events;
  }

  start(version: Version = this.#version): Promise<void> {
    this.#version = version;
    return this.#machine.start();
  }

  async stop(how: Ending): Promise<void> {
    this.checkProblems();
    if (this.#life !== undefined) this.#life.endedAt = this.#sim.now;
    this.#life = undefined;
    if (how === "close") await this.#machine.stop();
    else this.#machine.crash();
  }

  /** The data nodes are healthy and the code of a version never changes, so a view has no reason for a problem. */
  checkProblems(): void {
    for (const { name, message } of this.#machine.process?.node.status.value.problems ?? []) {
      if (name.startsWith("view."))
        this.#sim.violation(`${this.#life?.name} has the problem ${name}: ${message}`);
    }
  }

  #run(process: Process): Program {
    const version = this.#version;
    const name = `version ${version} in life ${process.life} of ${this.#machine.name}`;
    const life: ViewLife = { name, version, answers: [], endedAt: Number.POSITIVE_INFINITY };
    this.#life = life;
    this.#history.lives.push(life);
    this.#sim.trace(`${name} begins`);
    const view = process.node.views.fold(this.#releases.views[version]);
    this.#follow(process, view, life).catch((error: unknown) => {
      if (!process.isAlive || (process.isClosing && view.error === undefined)) return;
      this.#sim.violation(`${name} has failed: ${error}`);
    });
    return {};
  }

  async #follow(process: Process, view: LogView<Entry>, life: ViewLife): Promise<void> {
    const note = (): void => {
      if (!process.isAlive || !view.when.ready().met) return;
      const { nextOffset, missed } = view;
      const entries = new Map(view.entries());
      life.answers.push({ at: this.#sim.now, nextOffset, missed, entries });
    };
    await view.when.ready();
    this.#sim.trace(`${life.name} is ready at the offset ${view.nextOffset}`);
    note();
    for await (const _ of view.watch()) note();
  }
}
