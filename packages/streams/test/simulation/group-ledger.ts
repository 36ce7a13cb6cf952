import type { Process, Simulation } from "@mosaik/simulator";
import type { GroupPlan } from "./group-plan.ts";
import type { KeyedItem } from "./progress-model.ts";

/** What the ledger knows of one run of a producer. */
export interface Account {
  readonly process: Process;
  /** Its items that no handler has finished, in the order in which they were sent. */
  readonly unfinished: Set<KeyedItem>;
  /** True once it has crashed, or has said that it closed too early. */
  mayLose: boolean;
}

/** Judges whether a group handles every item, in the order of its producer and key, and without failures only once. */
export class GroupLedger {
  readonly #sim: Simulation;
  readonly #isPartitioned: boolean;
  readonly #hasFailures: boolean;
  readonly #accounts: Account[] = [];
  /** Indexed by the id of the item. */
  readonly #entries: { readonly item: KeyedItem; readonly account: Account }[] = [];
  readonly #running = new Set<readonly KeyedItem[]>();

  constructor(sim: Simulation, { isPartitioned, producerFaults, faults, fatalItems }: GroupPlan) {
    this.#sim = sim;
    this.#isPartitioned = isPartitioned;
    this.#hasFailures = producerFaults.length + faults.length + fatalItems > 0;
  }

  get nextId(): number {
    return this.#entries.length;
  }

  get isSettled(): boolean {
    return this.#accounts.every(({ unfinished, mayLose }) => mayLose || unfinished.size === 0);
  }

  open(process: Process): Account {
    const account = { process, unfinished: new Set<KeyedItem>(), mayLose: false };
    this.#accounts.push(account);
    return account;
  }

  sent(account: Account, item: KeyedItem): void {
    this.#entries.push({ item, account });
    account.unfinished.add(item);
    this.#sim.count("items");
  }

  /** The call lasts until the result is disposed of. */
  began(items: readonly KeyedItem[]): Disposable {
    if (this.#isPartitioned) this.#checkOrder(items);
    this.#running.add(items);
    return { [Symbol.dispose]: () => void this.#running.delete(items) };
  }

  handled(items: readonly KeyedItem[]): void {
    for (const { item, account } of items.map((one) => this.#entryOf(one))) {
      if (account.unfinished.delete(item)) continue;
      this.#sim.count("repeats");
      if (!this.#hasFailures) this.#sim.violation(`item ${item.id} is handled twice`);
    }
  }

  describe(items: readonly KeyedItem[]): string {
    const nameOf = (item: KeyedItem) => this.#entryOf(item).account.process.machine.name;
    return items.map((item) => `${item.id} of ${nameOf(item)}`).join(", ");
  }

  #checkOrder(items: readonly KeyedItem[]): void {
    const earlier = new Set<number>();
    const running = this.#hasFailures ? [] : [...this.#running].flat();
    for (const item of items) {
      const { account } = this.#entryOf(item);
      const isOfLane = (other: KeyedItem): boolean =>
        other.key === item.key && this.#entryOf(other).account === account;
      const oldest = [...account.unfinished].find((one) => isOfLane(one) && !earlier.has(one.id));
      if (oldest !== undefined && oldest.id < item.id)
        this.#sim.violation(`item ${item.id} begins before item ${oldest.id} of its key is done`);
      if (running.some(isOfLane))
        this.#sim.violation(`item ${item.id} begins while its key is being handled`);
      earlier.add(item.id);
    }
  }

  #entryOf({ id }: KeyedItem) {
    const entry = this.#entries[id];
    if (entry === undefined) throw new Error(`nobody has sent item ${id}`);
    return entry;
  }
}
