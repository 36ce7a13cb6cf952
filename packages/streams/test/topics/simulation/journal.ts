import type { PeerId } from "@mosaik/primitives";
import { isCalm, type Machine, type Period } from "@mosaik/simulator";
import { type Reader, settings } from "./plan.ts";

/** A point in the story. `step` orders the things that happen at the same virtual time. */
export interface Moment {
  readonly step: number;
  readonly ms: number;
}

/** One run of a node. */
export interface RunFacts {
  readonly number: number;
  readonly machine: Machine;
  readonly peer: PeerId;
  readonly started: Moment;
  /** When it was killed, or began to close. */
  ended?: Moment;
  wasKilled?: boolean;
  firstPublishMs?: number;
  /** When it published a flood without awaiting each call, which overflows its queues. */
  recklessMs?: number;
}

/** One call of `publish`. Its serial is its index in the journal. */
export interface Publication {
  readonly serial: number;
  readonly run: RunFacts;
  readonly subject: string;
  readonly called: Moment;
  /** The runs that counted as connected to the publisher at the time of the call. */
  readonly connected: ReadonlySet<RunFacts>;
  resolved?: Moment;
  /** True if the call was rejected with `OVERLOADED`. */
  isRefused?: boolean;
  /** True if the call was rejected with `UNKNOWN_OUTCOME`, because its process was paused during a flood. */
  isInDoubt?: boolean;
}

/** One subscription, and what it was given. */
export interface SubscriptionFacts {
  readonly number: number;
  readonly run: RunFacts;
  readonly pattern: string;
  readonly reader: Reader;
  readonly called: Moment;
  resolved?: Moment;
  closed?: Moment;
  readonly received: { readonly serial: number; readonly at: Moment }[];
  /** The number of messages that it was told it has missed. */
  missed: number;
  /** When it was told of losses whose size is unknown. */
  readonly unknownLosses: (Moment & { readonly publisher: PeerId })[];
  /** The sum of `missed` over its messages. */
  gaps: number;
  /** The subscription itself, once it has resolved. */
  handle?: { readonly missed: number };
}

/** One call of `track`. Its serial is its index in the journal. */
export interface EntryFacts {
  readonly serial: number;
  readonly run: RunFacts;
  readonly subject: string;
  readonly key: string;
  /** When each revision of its metadata was set. The first is set when `track` resolves. */
  readonly revisions: Moment[];
  closed?: Moment;
}

/** One watch of presence. */
export interface WatchFacts {
  readonly number: number;
  readonly run: RunFacts;
  readonly pattern: string;
  readonly isSlow: boolean;
  resolved?: Moment;
  closed?: Moment;
  /** What the reader believes after the events so far: the revision of each entry, by its serial. */
  readonly view: Map<number, number>;
}

/**
 * A fault during which a machine, or all, could not be expected to reach the others. It also concerns the machine's next
 * run, because a partition applies to a key, and peers that were cut off may still hold a connection to the earlier run.
 */
interface Disturbance {
  readonly of: Machine | "all";
  readonly period: Period;
}

/** Everything that the application did and saw in one seed. */
export class Journal {
  readonly runs: RunFacts[] = [];
  readonly publications: Publication[] = [];
  readonly subscriptions: SubscriptionFacts[] = [];
  readonly entries: EntryFacts[] = [];
  readonly watches: WatchFacts[] = [];
  readonly disturbances: Disturbance[] = [];
  presenceEvents = 0;
  lists = 0;
  readonly #clock: () => number;
  #steps = 0;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  now(): Moment {
    return { step: this.#steps++, ms: this.#clock() };
  }

  /** True if no fault touched any of these runs between the two times. */
  isUndisturbed(runs: readonly RunFacts[], fromMs: number, toMs: number): boolean {
    return !this.#disturbancesIn(fromMs, toMs).some(
      ({ of }) => of === "all" || runs.some(({ machine }) => machine === of),
    );
  }

  /** True if no fault touched any node between the two times. Every node can be a seed or a registrar. */
  isCalm(fromMs: number, toMs: number): boolean {
    return this.#disturbancesIn(fromMs, toMs).length === 0;
  }

  #disturbancesIn(fromMs: number, toMs: number): Disturbance[] {
    return this.disturbances.filter(
      ({ period }) => !isCalm([period], fromMs, toMs, settings.recoveryMs),
    );
  }
}
