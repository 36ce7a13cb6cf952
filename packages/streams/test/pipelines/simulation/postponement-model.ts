import { sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";

/** No postponement is shorter, whatever it asks for. */
const waitMsMin = 100;
/** A wait that should have ended is reported when it is seen for the second time. */
const sampleEveryMs = 100;

/** A batch whose handler has thrown a `RetryLaterError`, and has not been called again. */
export interface Postponement<Entry> {
  readonly entries: readonly Entry[];
  readonly attempt: number;
  /** How long the error has asked to wait, in milliseconds. */
  readonly askedMs: number;
  /** Called when the wait no longer occupies a handler. */
  onEnd(): void;
}

interface Wait<Entry> extends Postponement<Entry> {
  /** When it should end, in milliseconds of the worker's monotonic clock. */
  readonly dueAtMs: number;
}

/** What the model needs to know about its worker. */
interface WorkerView<Entry> {
  /** False if the subscription that an item has come from has ended. */
  isHeld(entry: Entry): boolean;
  /** True if neither a handler nor `onDeadLetter` is running. */
  isIdle(): boolean;
  violation(text: string): void;
}

/** Judges for how long the postponed handlers of one worker wait, and with which items they run again. */
export class PostponementModel<Entry extends { readonly id: number }> {
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #worker: WorkerView<Entry>;
  readonly #waits = new Set<Wait<Entry>>();

  constructor(sim: Simulation, process: Process, worker: WorkerView<Entry>) {
    this.#sim = sim;
    this.#process = process;
    this.#worker = worker;
  }

  /** The batches that occupy a handler, without the items of lost producers. */
  get waiting(): (readonly Entry[])[] {
    return [...this.#waits].map((wait) => this.#restOf(wait)).filter((rest) => rest.length > 0);
  }

  add(postponement: Postponement<Entry>): void {
    const dueAtMs = this.#process.clock.monotonic() + Math.max(waitMsMin, postponement.askedMs);
    const wait = { ...postponement, dueAtMs };
    this.#waits.add(wait);
    this.#sim.count("postponements");
    void this.#watch(wait);
  }

  /** Judges a call of the handler. Returns true if it has items of a postponed batch, whose wait is then over. */
  resumes(entries: readonly Entry[], attempt: number): boolean {
    const ids = new Set(entries.map(({ id }) => id));
    const wait = [...this.#waits].find((one) => this.#restOf(one).some(({ id }) => ids.has(id)));
    if (wait === undefined) return false;
    const rest = this.#restOf(wait);
    const what = `gets ${idsOf(entries)}`;
    const earlyMs = Math.floor(wait.dueAtMs - this.#process.clock.monotonic());
    if (idsOf(rest) !== idsOf(entries))
      this.#worker.violation(`${what}, but it has postponed ${idsOf(rest)}`);
    else if (rest.length < wait.entries.length) this.#sim.count("interruptedPostponements");
    else if (earlyMs > 0)
      this.#worker.violation(`${what} ${earlyMs} ms before the end of their postponement`);
    else if (attempt !== wait.attempt)
      this.#worker.violation(`${what} for attempt ${attempt}, after postponing ${wait.attempt}`);
    this.#end(wait);
    return true;
  }

  async #watch(wait: Wait<Entry>): Promise<void> {
    let earlierReason: string | undefined;
    for (;;) {
      await sleep(this.#process.clock, sampleEveryMs);
      if (!this.#waits.has(wait)) return;
      const rest = this.#restOf(wait);
      if (rest.length === 0) break;
      const reason = this.#reasonToEnd(wait);
      if (reason !== undefined && reason === earlierReason) {
        this.#worker.violation(`still postpones ${idsOf(rest)}, although ${reason}`);
        break;
      }
      earlierReason = reason;
    }
    this.#end(wait);
  }

  #reasonToEnd(wait: Wait<Entry>): string | undefined {
    // A closing worker calls no handler, and ends its subscriptions as soon as it waits for none.
    if (this.#process.isClosing) return this.#worker.isIdle() ? "it is closing" : undefined;
    if (this.#restOf(wait).length < wait.entries.length) return "it has lost a producer";
    return this.#process.clock.monotonic() > wait.dueAtMs ? "their time has come" : undefined;
  }

  #restOf({ entries }: Wait<Entry>): Entry[] {
    return entries.filter((entry) => this.#worker.isHeld(entry));
  }

  #end(wait: Wait<Entry>): void {
    this.#waits.delete(wait);
    wait.onEnd();
  }
}

export function idsOf(entries: readonly { readonly id: number }[]): string {
  const ids = entries.map(({ id }) => id).sort((a, b) => a - b);
  return `the items ${ids.join(", ")}`;
}
