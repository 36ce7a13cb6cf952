import type { Simulation } from "@mosaik/simulator";
import type { Node } from "mosaik";
import { defineAll, type Tenant } from "./tenant.ts";

/**
 * Follows a tenant from before its first move until the end, with watches, a replica and a reader of the log. Whatever is
 * wrong with a single event is a violation at once.
 */
export class Observer {
  /** The counter, as the watch and the replica have it. */
  readonly counts = { watch: 0, replica: 0 };
  /** The values of the log, by their offsets. */
  readonly events: string[] = [];
  /** The keys that the cache has. */
  readonly cached = new Set<string>();
  /** When each key of the cache was seen to be gone. */
  readonly expiredAt = new Map<string, number>();
  /** The jobs that were seen to complete. */
  readonly completed = new Set<string>();
  readonly #sim: Simulation;
  readonly #tenant: Tenant;

  constructor(sim: Simulation, tenant: Tenant) {
    this.#sim = sim;
    this.#tenant = tenant;
  }

  async start(node: Node): Promise<void> {
    const all = defineAll(this.#tenant.name, this.#tenant.home);
    const numbers = await node.open(all.numbers);
    const replica = await numbers.replica();
    const cache = await node.open(all.cache);
    const jobs = await node.open(all.jobs);
    const log = await node.open(all.log);

    let fence = 0;
    void this.#follow(numbers.watch(), (event) => {
      if (event.kind === "resync") {
        const count = event.view.get("count") ?? -1;
        if (count < this.counts.watch) this.#violation(`a resync takes the count back to ${count}`);
        this.counts.watch = count;
        return;
      }
      for (const change of event.changes) {
        if (change.kind !== "set") this.#violation(`a watch gets "${change.kind}"`);
        else if (change.key === "count") {
          if (change.value !== this.counts.watch + 1)
            this.#violation(`a watch sees the count ${change.value} after ${this.counts.watch}`);
          this.counts.watch = change.value;
        } else if (change.key === "fence") {
          if (change.value <= fence) this.#violation(`token ${change.value} wrote after ${fence}`);
          fence = change.value;
        }
      }
    });

    void this.#follow(cache.watch(), (event) => {
      const before = [...this.cached];
      if (event.kind === "resync") {
        for (const key of before) if (!event.view.has(key)) this.#seeExpiry(key);
        for (const [key] of event.view.entries()) if (!this.cached.has(key)) this.#seeEntry(key);
        return;
      }
      for (const change of event.changes) {
        if (change.kind === "set") this.#seeEntry(change.key);
        else if (change.kind === "expired") this.#seeExpiry(change.key);
        else this.#violation(`the watch of the cache gets "${change.kind}"`);
      }
    });

    void this.#follow(jobs.watch(), (event) => {
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind !== "set") continue;
        const { id, state } = change.job;
        if (this.completed.has(id)) this.#violation(`the completed job ${id} is ${state} again`);
        if (state === "completed") this.completed.add(id);
      }
    });

    void (async () => {
      for await (const _ of replica.changes()) {
        const count = replica.get("count") ?? -1;
        if (count < this.counts.replica) this.#violation(`a replica goes back to ${count}`);
        this.counts.replica = count;
      }
    })().catch((error) => this.#violation(`a replica fails with ${error}`));

    void (async () => {
      for await (const { offset, value } of log.read({ start: "first" })) {
        if (offset !== this.events.length)
          this.#violation(`a reader gets the offset ${offset} after ${this.events.length} events`);
        this.events.push(value);
      }
    })().catch((error) => this.#violation(`a reader fails with ${error}`));
    await jobs.counts(); // the watches have begun when a later read has returned
  }

  async #follow<Event extends { readonly kind: string; readonly version: number }>(
    events: AsyncIterable<Event>,
    see: (event: Event) => void,
  ): Promise<void> {
    let seenVersion = 0;
    try {
      for await (const event of events) {
        if (event.version < seenVersion)
          this.#violation(`a watch gets version ${event.version} after ${seenVersion}`);
        if (event.kind === "resync") this.#sim.count("resyncs");
        seenVersion = event.version;
        see(event);
      }
    } catch (error) {
      this.#violation(`a watch fails with ${error}`);
    }
  }

  #seeEntry(key: string): void {
    if (this.cached.has(key) || this.expiredAt.has(key))
      this.#violation(`the entry ${key} appears for the second time`);
    this.cached.add(key);
  }

  #seeExpiry(key: string): void {
    if (!this.cached.delete(key)) this.#violation(`the entry ${key} expires although it is gone`);
    this.expiredAt.set(key, this.#sim.now);
  }

  #violation(text: string): void {
    if (this.#sim.areSetsIntact) this.#sim.violation(`in ${this.#tenant.name}, ${text}`);
  }
}
