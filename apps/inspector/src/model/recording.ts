import type { Plain } from "@mosaik/transport/advanced";
import type { Fact, NodeEvent } from "./fact.ts";
import { applyFacts, emptySnapshot, type Snapshot } from "./snapshot.ts";

/** Limits of a recording. */
const recordingLimits = {
  /** Number of events, and their maximum age, ms. */
  eventsMax: 10_000,
  eventAgeMaxMs: 15 * 60_000,
  /** Number of other facts, and their estimated size in memory, bytes. */
  factsMax: 60_000,
  factBytesMax: 64 * 1024 * 1024,
  /** Facts between two stored snapshots: at most this many are replayed to reconstruct a state. */
  keyframeEvery: 500,
} as const;

type Limits = Readonly<Record<keyof typeof recordingLimits, number>>;

interface Keyframe {
  /** Number of facts that it includes, counting dropped ones. */
  readonly count: number;
  readonly snapshot: Snapshot;
}

/**
 * The recorded facts, oldest first, within limits. Facts over the limit are merged into the first
 * snapshot. Returns the state of the network at any recorded time.
 */
export class Recording {
  readonly #limits: Limits;
  #facts: Fact[] = [];
  #weights: number[] = [];
  #dropped = 0;
  #bytes = 0;
  #events: NodeEvent[] = [];
  #frames: Keyframe[] = [{ count: 0, snapshot: emptySnapshot }];
  #now: Snapshot = emptySnapshot;
  /** The last requested state, since the next request is usually for a time soon after it. */
  #asked: Keyframe = { count: 0, snapshot: emptySnapshot };

  constructor(limits: Partial<Limits> = {}) {
    this.#limits = { ...recordingLimits, ...limits };
  }

  /** The current state of the network. */
  get now(): Snapshot {
    return this.#now;
  }

  /** The events, oldest first. The array is immutable. */
  get events(): readonly NodeEvent[] {
    return this.#events;
  }

  /** The recorded time span. */
  get span(): { readonly from: number; readonly to: number } {
    const [first] = this.#facts;
    return { from: first?.at ?? this.#now.at, to: this.#now.at };
  }

  /** Estimated size of the facts in memory, bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds facts, sorted by time. */
  add(facts: readonly Fact[]): void {
    const happened = facts.filter((fact) => fact.kind === "event");
    const states = facts.filter((fact) => fact.kind !== "event");
    for (let from = 0; from < states.length; from += this.#limits.keyframeEvery) {
      this.#addStates(states.slice(from, from + this.#limits.keyframeEvery));
    }
    const last = facts.at(-1)?.at ?? 0;
    if (last > this.#now.at) this.#now = { ...this.#now, at: last };
    if (happened.length > 0) this.#addEvents(happened);
    this.#forget();
  }

  /** The state of the network at a time, limited to the recorded span. */
  at(moment: number): Snapshot {
    const end = this.#dropped + upTo(this.#facts, moment);
    const frame = this.#frames.findLast(({ count }) => count <= end) ?? this.#frames[0];
    if (frame === undefined) return emptySnapshot;
    const asked = this.#asked;
    const near = asked.count > frame.count && asked.count <= end ? asked : frame;
    const facts = this.#facts.slice(near.count - this.#dropped, end - this.#dropped);
    const snapshot = applyFacts(near.snapshot, facts);
    this.#asked = { count: end, snapshot };
    return { ...snapshot, at: Math.max(moment, this.span.from) };
  }

  /** The events up to a time, oldest first. */
  eventsUntil(moment: number): readonly NodeEvent[] {
    return this.#events.slice(0, upTo(this.#events, moment));
  }

  /** Yields all facts that are needed to recreate this recording. */
  *facts(): Generator<Fact> {
    const { from } = this.span;
    yield* factsOf(this.#frames[0]?.snapshot ?? emptySnapshot, from);
    const all = [...this.#facts, ...this.#events];
    yield* all.sort((a, b) => a.at - b.at);
  }

  #addStates(states: readonly Fact[]): void {
    this.#now = applyFacts(this.#now, states);
    for (const fact of states) {
      const weight = weigh(fact);
      this.#facts.push(fact);
      this.#weights.push(weight);
      this.#bytes += weight;
    }
    const count = this.#dropped + this.#facts.length;
    const last = this.#frames.at(-1)?.count ?? 0;
    if (count - last >= this.#limits.keyframeEvery) {
      this.#frames.push({ count, snapshot: this.#now });
    }
  }

  #addEvents(happened: readonly NodeEvent[]): void {
    const { eventsMax, eventAgeMaxMs } = this.#limits;
    // Past events of a newly inspected node are older than events that other nodes already
    // reported.
    const all = [...this.#events, ...happened].sort((a, b) => a.at - b.at);
    const young = upTo(all, this.#now.at - eventAgeMaxMs);
    this.#events = all.slice(Math.max(young, all.length - eventsMax));
  }

  /** Drops the oldest facts up to a keyframe. */
  #forget(): void {
    const { factsMax, factBytesMax } = this.#limits;
    let second = this.#frames[1];
    while (second && (this.#facts.length > factsMax || this.#bytes > factBytesMax)) {
      const gone = second.count - this.#dropped;
      this.#facts = this.#facts.slice(gone);
      for (const weight of this.#weights.splice(0, gone)) this.#bytes -= weight;
      this.#dropped = second.count;
      this.#frames.shift();
      second = this.#frames[1];
    }
  }
}

/** Number of facts up to a time, by binary search. */
function upTo(facts: readonly { readonly at: number }[], moment: number): number {
  let low = 0;
  let high = facts.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((facts[middle]?.at ?? 0) <= moment) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Facts that recreate a snapshot. */
function* factsOf(snapshot: Snapshot, at: number): Generator<Fact> {
  const { network, me, reach } = snapshot;
  if (network === "") return;
  yield { at, kind: "began", network, me };
  yield { at, kind: "reach", reach };
  for (const { id: peer, entry, access, sections } of snapshot.peers.values()) {
    if (entry) yield { at, kind: "entry", peer, entry };
    if (access) yield { at, kind: "access", peer, access };
    for (const [name, { value }] of sections) {
      yield { at, kind: "section", peer, name, delta: { to: value } };
    }
  }
}

/** Estimates the size of a value in memory, bytes. */
function weigh(value: Plain | Fact): number {
  if (typeof value === "string") return 16 + 2 * value.length;
  if (value instanceof Uint8Array) return 64 + value.byteLength;
  if (typeof value !== "object" || value === null) return 8;
  let sum = 32;
  for (const part of Object.values(value)) sum += 8 + weigh(part as Plain); // facts only have plain values
  return sum;
}
