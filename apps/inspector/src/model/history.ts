import { MetricsSection } from "@mosaik/transport/internal";
import type { Fact, NodeEvent } from "./fact.ts";
import { applyFacts, emptySnapshot, type Snapshot } from "./snapshot.ts";

/** The limits of what a page remembers. */
export const historyLimits = {
  /** The number of events, and their maximum age in milliseconds. */
  eventsMax: 10_000,
  eventAgeMaxMs: 15 * 60_000,
  /** The time between two samples of the metrics, and the time that their charts span, in milliseconds. */
  sampleMs: 2_500,
  samplesMs: 5 * 60_000,
} as const;

/** The current state of the network, with its recent events and metrics. */
export class History {
  #now: Snapshot = emptySnapshot;
  #events: readonly NodeEvent[] = [];
  readonly #lastEvents = new Map<string, NodeEvent>();
  #samples: readonly Snapshot[] = [];

  /** The current state of the network. */
  get now(): Snapshot {
    return this.#now;
  }

  /** The events, oldest first. */
  get events(): readonly NodeEvent[] {
    return this.#events;
  }

  /** The event of each peer that has arrived last. Its time need not be the latest, because servers' clocks differ. */
  get lastEvents(): readonly NodeEvent[] {
    return [...this.#lastEvents.values()];
  }

  /** Earlier states, oldest first. Their peers have no other section than their metrics. */
  get samples(): readonly Snapshot[] {
    return this.#samples;
  }

  add(facts: readonly Fact[]): void {
    this.#now = applyFacts(this.#now, facts);
    const happened = facts.filter((fact) => fact.kind === "event");
    if (happened.length > 0) this.#addEvents(happened);
    this.#sample();
  }

  #addEvents(happened: readonly NodeEvent[]): void {
    const { eventsMax, eventAgeMaxMs } = historyLimits;
    // The past events of a newly inspected node are older than events that other nodes have already reported.
    this.#events = [...this.#events, ...happened]
      .filter(({ at }) => at > this.#now.at - eventAgeMaxMs)
      .sort((a, b) => a.at - b.at)
      .slice(-eventsMax);
    for (const event of happened) this.#lastEvents.set(event.peer, event);
    const peers = new Set(this.#events.map(({ peer }) => peer));
    for (const peer of this.#lastEvents.keys()) if (!peers.has(peer)) this.#lastEvents.delete(peer);
  }

  #sample(): void {
    const now = this.#now;
    const last = this.#samples.at(-1);
    if (last !== undefined && now.at - last.at < historyLimits.sampleMs) return;
    const peers = [...now.peers].map(([id, peer]) => {
      const sections = new Map([...peer.sections].filter(([name]) => name === MetricsSection.name));
      return [id, { ...peer, sections }] as const;
    });
    const recent = this.#samples.filter(({ at }) => at > now.at - historyLimits.samplesMs);
    this.#samples = [...recent, { ...now, peers: new Map(peers), departed: [] }];
  }
}
