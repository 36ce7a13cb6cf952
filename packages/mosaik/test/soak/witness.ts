import type { Node, SharedMap } from "mosaik";
import type { Step, Values } from "../../../store/test/simulation/events.ts";
import { Book, Cache } from "../../../store/test/simulation/program.ts";
import type { Cluster } from "./cluster.ts";

type Seen = Omit<Step, "state">;

/**
 * A client that no fault hits, and that watches all changes. Real processes allow no look inside, so the order of the
 * writes is taken from the versions that it sees.
 */
export class Witness {
  /** Whether it has missed changes since the last audit, as it may if the data node that it turns to has just started from a snapshot. */
  hasGap = false;
  /** Set while nobody writes and it has seen all writes, so that a `resync` must bring nothing new. */
  isQuiet = false;
  /** How many `resync` events its two watchers have had. */
  resyncs = 0;
  readonly #cluster: Cluster;
  readonly #node: Node;
  /** The state at the last audit, and the steps since then. */
  #first: Step = { version: 0, at: 0, cause: "epoch", changes: {}, state: {} };
  #seen: Seen[] = [];
  readonly #copies = new Map<string, Map<string, string | number>>();
  #isClosed = false;

  static async start(cluster: Cluster): Promise<Witness> {
    const node = await cluster.connect();
    const witness = new Witness(cluster, node);
    void witness.#watch(Book.name, await cluster.insist(() => node.open(Book)));
    void witness.#watch(Cache.name, await cluster.insist(() => node.open(Cache)));
    return witness;
  }

  private constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.#node = node;
  }

  /** Its copy of the book. */
  get book(): Values {
    return Object.fromEntries(this.#copies.get(Book.name) ?? []);
  }

  /** The steps in order, beginning with the state at the last audit. `at` is when it saw a step, which is after it was applied. */
  steps(): Step[] {
    const steps: Step[] = [this.#first];
    for (const step of this.#seen.toSorted((a, b) => a.version - b.version)) {
      const merged = Object.entries({ ...steps.at(-1)?.state, ...step.changes });
      steps.push({
        ...step,
        state: Object.fromEntries(merged.filter(([, value]) => value !== null)),
      });
    }
    return steps;
  }

  /** Forgets the steps, which an audit has checked. */
  forget(): void {
    const { version, state } = this.steps().at(-1) ?? this.#first;
    this.#first = { version, at: 0, cause: "epoch", changes: state, state };
    this.#seen = [];
    this.hasGap = false;
  }

  /** Reads the book from the data nodes. The read joins the history, so that a write that was lost in the end shows. */
  async readBook(): Promise<Values> {
    const calledAt = this.#cluster.now;
    const book = await this.#cluster.insist(() => this.#node.open(Book));
    const entries = await this.#cluster.collect(() => book.entries());
    const returnedAt = this.#cluster.now;
    const values = entries.map(([key, value]) => [`${Book.name}/${key}`, value] as const);
    for (const [key, value] of values) {
      const read = { name: "get", calledAt, returnedAt, reads: { [key]: value }, writes: {} };
      const operation = { ...read, outcome: "ok" } as const;
      this.#cluster.journal.take({
        kind: "return",
        process: 99,
        id: `${key} at ${calledAt}`,
        operation,
      });
    }
    return Object.fromEntries(values);
  }

  /** Reads the keys of the cache from the data nodes, and says whether its copy has exactly these. */
  async hasCache(): Promise<boolean> {
    const cache = await this.#cluster.insist(() => this.#node.open(Cache));
    const entries = await this.#cluster.collect(() => cache.entries());
    const copy = this.#copies.get(Cache.name) ?? new Map();
    return (
      copy.size === entries.length &&
      entries.every(([key, value]) => copy.get(`${Cache.name}/${key}`) === value)
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    return this.#node.close();
  }

  async #watch(
    name: string,
    map: Pick<SharedMap<string, string | number>, "watch">,
  ): Promise<void> {
    const copy = new Map<string, string | number>();
    this.#copies.set(name, copy);
    const { violations } = this.#cluster.journal;
    try {
      for await (const event of map.watch({ after: 0 })) {
        const changes: Record<string, string | number | null> = {};
        if (event.kind === "resync") {
          const content = new Map(
            [...event.view.entries()].map(([key, value]) => [`${name}/${key}`, value]),
          );
          for (const key of new Set([...copy.keys(), ...content.keys()]))
            if (copy.get(key) !== content.get(key)) changes[key] = content.get(key) ?? null;
          const onlyExpired =
            name === Cache.name && Object.values(changes).every((value) => value === null);
          this.resyncs++;
          // Each watcher begins with a `resync`, because version 0 is before the start of the key space.
          if (!this.isQuiet)
            this.hasGap ||= this.#cluster.journal.operations.size > 0 || content.size > 0;
          else if (Object.keys(changes).length > 0 && !onlyExpired)
            violations.push(`the data changed although nobody wrote: ${JSON.stringify(changes)}`);
        } else {
          for (const change of event.changes) {
            if (change.kind === "set") changes[`${name}/${change.key}`] = change.value;
            else if (change.kind === "expired") changes[`${name}/${change.key}`] = null;
            else
              violations.push(`the witness saw "${change.kind}", although nothing is ever removed`);
          }
        }
        for (const [key, value] of Object.entries(changes)) {
          if (value === null) copy.delete(key);
          else copy.set(key, value);
        }
        const cause = Object.values(changes).every((value) => value === null) ? "expiry" : "write";
        this.#seen.push({ version: event.version, at: this.#cluster.now, cause, changes });
      }
    } catch (error) {
      if (!this.#isClosed) violations.push(`the witness stopped watching ${name}: ${error}`);
    }
  }
}
