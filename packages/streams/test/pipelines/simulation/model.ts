import type { PeerId } from "@mosaik/primitives";
import type { Process, Simulation } from "@mosaik/simulator";
import type { BatchRun } from "@mosaik/streams";
import type { Plan } from "./plan.ts";

/** What travels through the pipeline. The items of a key are numbered from 0. */
export interface Item {
  readonly key: number;
  readonly number: number;
}

/** An item as one call of `send()` or `sendMany()` has sent it. Each stage and each retry makes a new copy. */
export interface Copy extends Item {
  readonly id: number;
  /** How long a handler needs for this copy, in milliseconds, if it is slow. */
  readonly takesMs?: number;
}

interface Send {
  readonly stream: number;
  readonly sender: PeerId;
  readonly handledBy: Set<string>;
  /** The group of each failure that justifies another attempt. */
  readonly failures: string[];
  /** When the call rejected, if it has. */
  rejectedAt?: number;
}

/** Judges a pipeline by what its senders and handlers see. */
export class PipelineModel {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #sends: Send[] = [];
  /** How many items of each key the source has made. */
  readonly #made = new Map<number, number>();
  /** Has an entry for each item that a group has handled. */
  readonly #handled = new Set<string>();

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  /** How many more items the groups have to handle, all added up. */
  get outstanding(): number {
    const items = [...this.#made.values()].reduce((sum, count) => sum + count, 0);
    return items * this.#plan.stages.length - this.#handled.size;
  }

  requiredGroupsOf(stream: number): string[] {
    return this.#plan.stages.filter(({ input }) => input === stream).map(({ group }) => group);
  }

  /** Makes the next item of a key, which every group must handle in the end. */
  nextItem(key: number): Item {
    const number = this.#made.get(key) ?? 0;
    this.#made.set(key, number + 1);
    this.#sim.count("items");
    return { key, number };
  }

  copy({ key, number }: Item, stream: number, sender: Process): Copy {
    const id = this.#sends.length;
    this.#sends.push({ stream, sender: sender.node.peer, handledBy: new Set(), failures: [] });
    return { key, number, id };
  }

  /** A send until "handled" has resolved. */
  resolved(copy: Copy): void {
    const { stream, handledBy } = this.#sendOf(copy);
    for (const group of this.requiredGroupsOf(stream)) {
      if (!handledBy.has(group))
        this.#sim.violation(`the send of ${nameOf(copy)} has resolved before ${group} handled it`);
    }
  }

  rejected(copy: Copy): void {
    this.#sendOf(copy).rejectedAt = this.#sim.now;
    this.#sim.count("rejectedSends");
  }

  /** A handler has been called with one item, or with a batch. */
  arrived(group: string, copies: readonly Copy[], run: BatchRun, worker: Process): void {
    const earlier = new Set<string>();
    for (const copy of copies) {
      const what = `${group} gets ${nameOf(copy)}`;
      const previous = entryOf(group, { key: copy.key, number: copy.number - 1 });
      const isInOrder = copy.number === 0 || this.#handled.has(previous) || earlier.has(previous);
      if (this.#plan.isPartitioned && !isInOrder)
        this.#sim.violation(`${what} before it has handled the previous item of that key`);
      earlier.add(entryOf(group, copy));
      const { sender, rejectedAt } = this.#sendOf(copy);
      if (sender !== run.producer) this.#sim.violation(`${what} in the batch of another producer`);
      // An item may be on its way when its send rejects, but not to a later process, or after a later failure.
      if (rejectedAt !== undefined && rejectedAt < worker.startedAt)
        this.#sim.violation(`${what} in a new process, although its send had rejected`);
    }
    this.#checkAttempt(group, copies, run.attempt);
  }

  #checkAttempt(group: string, copies: readonly Copy[], attempt: number): void {
    const what = `${group} gets ${namesOf(copies)} for attempt ${attempt}`;
    const sends = copies.map((copy) => this.#sendOf(copy));
    const counts = sends.map(({ failures }) => failures.filter((one) => one === group).length);
    if (attempt > 1 + Math.max(...counts)) {
      const isRejected = sends.some(({ rejectedAt }) => rejectedAt !== undefined);
      const why = isRejected ? "its send had rejected" : "it has not failed that often alone";
      this.#sim.violation(`${what}, although ${why}`);
    } else if (attempt > 1 && counts.includes(0))
      this.#sim.violation(`${what}, so failed items share a batch with fresh ones`);
  }

  /** A handler has thrown on an item that was alone. */
  failed(group: string, copy: Copy): void {
    const { failures, rejectedAt } = this.#sendOf(copy);
    if (rejectedAt === undefined) failures.push(group);
    this.#sim.count("failures");
  }

  handled(group: string, copy: Copy): void {
    if (this.#handled.has(entryOf(group, copy))) this.#sim.count("repeats");
    this.#handled.add(entryOf(group, copy));
    this.#sendOf(copy).handledBy.add(group);
  }

  #sendOf(copy: Copy): Send {
    const send = this.#sends[copy.id];
    if (send === undefined) throw new Error(`nobody has sent ${nameOf(copy)}`);
    return send;
  }
}

export function nameOf({ key, number, id }: Copy): string {
  return `item ${number} of key ${key} (copy ${id})`;
}

export function namesOf(copies: readonly Copy[]): string {
  return copies.map(nameOf).join(", ");
}

function entryOf(group: string, { key, number }: Item): string {
  return `${group} ${key} ${number}`;
}
