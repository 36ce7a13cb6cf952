// The application: a handler that does what its release says, and notes all that it sees.
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import type { JobRun, Step } from "../../../../../src/jobs/index.ts";
import type { Limiter } from "../shop/shop.ts";
import type { JobJournal, Sighting } from "./model.ts";
import { type Part, partsOf, type Release, type StepPart } from "./release.ts";

/** What a handler needs of its process. */
export interface Host {
  readonly process: Process;
  readonly release: Release;
  /** All jobs of the process share them, so the branches of a job reach their steps in another order in each run. */
  readonly limiters: readonly Limiter[];
  /** It is called once a step has had its effect, and may kill the process. */
  afterEffect(job: JobJournal, name: string): void;
  trace(line: string): void;
}

/** One run of a job. */
export class Handler {
  readonly #host: Host;
  readonly #job: JobJournal;
  readonly #run: JobRun<string>;
  readonly #answers = new Map<string, boolean>();

  constructor(host: Host, job: JobJournal, run: JobRun<string>) {
    this.#host = host;
    this.#job = job;
    this.#run = run;
  }

  /** Resolves with the number of its release. */
  async handle(): Promise<number> {
    const { release } = this.#host;
    this.#note({ kind: "started" });
    if (release.asksFirst)
      for (const part of partsOf(release)) if (part.kind === "if") this.#ask(part.name);
    for (const { place, parts } of release.stages) await this.#follow(parts, place, false);
    return release.number;
  }

  async #follow(parts: readonly Part[], place: number, isGuarded: boolean): Promise<void> {
    for (const part of parts) {
      switch (part.kind) {
        case "step": {
          const call = () => this.#step(part, place, isGuarded);
          const limiter =
            part.limiter === undefined ? undefined : this.#host.limiters[part.limiter];
          await (limiter === undefined ? call() : limiter.run(call));
          break;
        }
        case "sleep":
          await this.#run.sleep(part.name, part.ms);
          this.#note({ kind: "finished", name: part.name, effect: part.name, place });
          break;
        case "all":
          await Promise.all(part.branches.map((branch) => this.#follow(branch, place, isGuarded)));
          break;
        case "if":
          await this.#follow(this.#ask(part.name) ? part.yes : part.no, place, true);
          break;
      }
    }
  }

  #ask(name: string): boolean {
    const answer = this.#run.has(name);
    this.#answers.set(name, answer);
    this.#note({ kind: "asked", name, answer });
    return answer;
  }

  async #step({ name, effect }: StepPart, place: number, isGuarded: boolean): Promise<void> {
    const { process, afterEffect } = this.#host;
    const answers = Object.fromEntries(this.#answers);
    const execute = async ({ idempotencyKey }: Step): Promise<void> => {
      this.#note({ kind: "began", name, effect, place, isGuarded, idempotencyKey, answers });
      afterEffect(this.#job, name);
      await sleep(process.clock, process.dice.between(1, 200));
    };
    this.#note({ kind: "called", name });
    await this.#run.step(name, execute);
    this.#note({ kind: "finished", name, effect, place });
  }

  #note(sighting: Sighting): void {
    const { process, release, trace } = this.#host;
    // The microtasks of a dead process still run.
    if (!process.isAlive) return;
    const { id, token } = this.#run;
    this.#job.entries.push({ ...sighting, release, token });
    trace(`${id} with token ${token}: ${sighting.kind} ${"name" in sighting ? sighting.name : ""}`);
  }
}
