import type { Process, Simulation } from "@mosaik/simulator";
import type { BatchRun } from "@mosaik/streams";
import { ProgressModel } from "../../simulation/progress-model.ts";
import type { Plan, Stage } from "./plan.ts";

/** What travels through the pipeline. The items of a source and key are numbered from 0. */
export interface Item {
  /** The process that has made it. */
  readonly source: string;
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
  readonly sender: Process;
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
  /** How many items of each key each source has made. */
  readonly #made = new Map<string, number>();
  /** How many more items of each source the groups have to handle, all added up. A crashed source has no entry. */
  readonly #outstanding = new Map<string, number>();
  readonly #progress = new Map<string, ProgressModel>();
  /** How many more workers each fatal item crashes, by the name of the item. */
  readonly #crashesLeft = new Map<string, number>();
  /** The group for which each bad item is bad, by the name of the item. */
  readonly #badFor = new Map<string, string>();
  /** Has an entry for each item that a group has handled, or that it or an earlier stage has set aside. */
  readonly #handled = new Set<string>();

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  /** How many more items the groups have to handle, all added up. */
  get outstanding(): number {
    return [...this.#outstanding.values()].reduce((sum, count) => sum + count, 0);
  }

  progressOf(group: string): ProgressModel {
    const progress =
      this.#progress.get(group) ?? new ProgressModel(this.#sim, group, this.#plan.isPartitioned);
    this.#progress.set(group, progress);
    return progress;
  }

  requiredGroupsOf(stream: number): string[] {
    return this.#plan.stages.filter(({ input }) => input === stream).map(({ group }) => group);
  }

  /** Makes the next item of a key, which every group must handle in the end unless it is set aside or its source crashes. */
  nextItem(process: Process, key: number): Item {
    const source = sourceNameOf(process);
    const number = this.#made.get(`${source} ${key}`) ?? 0;
    this.#made.set(`${source} ${key}`, number + 1);
    this.#outstanding.set(source, (this.#outstanding.get(source) ?? 0) + this.#plan.stages.length);
    this.#sim.count("items");
    const item = { source, key, number };
    if (this.#crashesLeft.size < this.#plan.fatalItems && process.dice.chance(0.05))
      this.#crashesLeft.set(itemNameOf(item), 2);
    if (this.#sim.isStormy && process.dice.chance(this.#plan.badItems))
      this.#badFor.set(itemNameOf(item), process.dice.pick(this.#plan.stages).group);
    return item;
  }

  sourceCrashed(process: Process): void {
    this.#outstanding.delete(sourceNameOf(process));
  }

  /** Decides whether an item crashes the worker that has begun it. */
  crashes(item: Item): boolean {
    const left = this.#crashesLeft.get(itemNameOf(item)) ?? 0;
    if (left === 0 || !this.#sim.isStormy) return false;
    this.#crashesLeft.set(itemNameOf(item), left - 1);
    this.#sim.count("crashesByItems");
    return true;
  }

  isBad(group: string, item: Item): boolean {
    return this.#badFor.get(itemNameOf(item)) === group;
  }

  copy({ source, key, number }: Item, stream: number, sender: Process): Copy {
    const id = this.#sends.length;
    this.#sends.push({ stream, sender, handledBy: new Set(), failures: [] });
    return { source, key, number, id };
  }

  /** The models of progress of the groups that get a copy. */
  progressFor(copy: Copy): ProgressModel[] {
    return this.requiredGroupsOf(this.#sendOf(copy).stream).map((group) => this.progressOf(group));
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
    for (const [at, copy] of copies.entries()) {
      const what = `${group} gets ${nameOf(copy)}`;
      const previous = entryOf(group, { ...copy, number: copy.number - 1 });
      const isInOrder = copy.number === 0 || this.#handled.has(previous) || earlier.has(previous);
      if (this.#plan.isPartitioned && !isInOrder)
        this.#sim.violation(`${what} before it has handled the previous item of that key`);
      earlier.add(entryOf(group, copy));
      const { sender, rejectedAt } = this.#sendOf(copy);
      if (sender.node.peer !== run.origins[at]?.producer)
        this.#sim.violation(`${what} with the origin of another producer`);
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

  /** A handler has failed on an item that was alone, or `onDeadLetter` has thrown. */
  failed(group: string, copy: Copy): void {
    const { failures, rejectedAt } = this.#sendOf(copy);
    if (rejectedAt === undefined) failures.push(group);
    this.#sim.count("failures");
  }

  handled(group: string, copy: Copy): void {
    if (this.#handled.has(entryOf(group, copy))) this.#sim.count("repeats");
    this.#finish(group, copy);
    this.#sendOf(copy).handledBy.add(group);
  }

  /** `onDeadLetter` has returned. The item counts as handled, and the later stages will never get it. */
  setAside({ group, output }: Stage, copy: Copy): void {
    if (!this.isBad(group, copy))
      this.#sim.violation(`${group} has set ${nameOf(copy)} aside, which is a good item`);
    this.#sim.count("deadLetters");
    this.handled(group, copy);
    for (const later of this.#plan.stages)
      if (output !== undefined && later.input >= output) this.#finish(later.group, copy);
  }

  #finish(group: string, item: Item): void {
    if (this.#handled.has(entryOf(group, item))) return;
    this.#handled.add(entryOf(group, item));
    const outstanding = this.#outstanding.get(item.source);
    if (outstanding !== undefined) this.#outstanding.set(item.source, outstanding - 1);
  }

  #sendOf(copy: Copy): Send {
    const send = this.#sends[copy.id];
    if (send === undefined) throw new Error(`nobody has sent ${nameOf(copy)}`);
    return send;
  }
}

function sourceNameOf({ machine, life }: Process): string {
  return `${machine.name}.${life}`;
}

function itemNameOf({ source, key, number }: Item): string {
  return `item ${number} of key ${key} of ${source}`;
}

function nameOf(copy: Copy): string {
  return `${itemNameOf(copy)} (copy ${copy.id})`;
}

export function namesOf(copies: readonly Copy[]): string {
  return copies.map(nameOf).join(", ");
}

function entryOf(group: string, item: Item): string {
  return `${group} ${itemNameOf(item)}`;
}
