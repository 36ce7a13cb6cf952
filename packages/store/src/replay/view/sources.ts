import type { PeerEntry } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { checkType, detached } from "@mosaik/primitives/internal";
import type { ProducerStanding, ProducerSurvey } from "@mosaik/streams/internal";
import { formerProducersMax, producerSwitch, producerWaitMs } from "./config.ts";

/** Returns the name of the source of which a producer is a copy. */
type SourceOf = (peer: PeerEntry) => string;

/** A producer that is, or has been, in the survey. */
interface Copy {
  readonly peer: PeerId;
  /** The catalog entry from which its source was computed. */
  entry: PeerEntry;
  source: string | undefined;
  /** It is `undefined` once the producer has left. */
  standing: ProducerStanding | undefined;
  /** True if the latest pass is subscribed to it. */
  isSubscribed: boolean;
  /** True from the end of a subscription until a pass has caught up with it again. */
  hasBrokenOff: boolean;
  /** When the wait for its first answer to the latest pass ends. */
  dueMs: number;
}

/** The producer that the view folds for one source. */
interface Choice {
  readonly copy: Copy;
  /** When it was chosen, or has last sent something. */
  heardAtMs: number;
  /** The producer that takes over at that time, unless the chosen producer sends before. */
  rival: { readonly copy: Copy; readonly dueMs: number } | undefined;
}

/**
 * Chooses one producer of each source for a view of a stream. The choices outlast the passes of the view, and all times
 * are those of the monotonic clock.
 *
 * The age of a producer is the epoch of its catalog entry, which is when its node has started. Every viewer sees the
 * same epochs, so views that begin among the same producers choose the same.
 */
export class Sources {
  readonly #sourceOf: SourceOf;
  readonly #entryOf: (peer: PeerId) => PeerEntry | undefined;
  readonly #copies = new Map<PeerId, Copy>();
  readonly #choices = new Map<string, Choice>();
  readonly #unnamed = new Map<PeerId, unknown>();

  constructor(sourceOf: SourceOf, entryOf: (peer: PeerId) => PeerEntry | undefined) {
    this.#sourceOf = sourceOf;
    this.#entryOf = entryOf;
  }

  /** The producers for which the application's function has given no name, each with the error. They are never chosen. */
  get unnamed(): ReadonlyMap<PeerId, unknown> {
    return this.#unnamed;
  }

  /** When the next rival takes over, or infinity. */
  get nextDueMs(): number {
    return Math.min(...[...this.#choices.values()].flatMap(({ rival }) => rival?.dueMs ?? []));
  }

  sourceOf(producer: PeerId): string | undefined {
    return this.#copies.get(producer)?.source;
  }

  isChosen(producer: PeerId): boolean {
    return this.#choiceFor(producer)?.copy.peer === producer;
  }

  /** Takes note that the next survey is that of a new consumer, which has yet to subscribe. */
  beginPass(nowMs: number): void {
    for (const copy of this.#copies.values()) {
      copy.isSubscribed = false;
      copy.dueMs = nowMs + producerWaitMs;
    }
  }

  /**
   * Chooses anew for each source whose producer is gone.
   *
   * @param isBeginning - true until the view is ready. Its node may still be learning who produces the stream.
   * @returns True if a choice was a mistake, because an older producer has turned up in the beginning.
   */
  update(producers: ProducerSurvey["producers"], nowMs: number, isBeginning: boolean): boolean {
    const newcomers = new Set([...producers.keys()].filter((peer) => !this.#isPresent(peer)));
    for (const copy of this.#copies.values()) copy.standing = undefined;
    const bySource = new Map<string, Copy[]>();
    for (const [peer, standing] of producers) {
      const copy = standing.refusal === "not-wanted" ? undefined : this.#note(peer, standing);
      if (copy === undefined) continue;
      if (newcomers.has(peer)) copy.dueMs = nowMs + producerWaitMs;
      if (copy.source === undefined) continue;
      const copies = bySource.get(copy.source) ?? [];
      bySource.set(copy.source, copies);
      copies.push(copy);
    }
    this.#forgetFormer();

    let wasMistaken = false;
    for (const [source, copies] of bySource) {
      copies.sort(byAge);
      const choice = this.#choices.get(source);
      const oldest = copies.find(mayAnswer);
      const isOlder =
        isBeginning &&
        choice?.copy.standing !== undefined &&
        oldest !== undefined &&
        newcomers.has(oldest.peer) &&
        byAge(oldest, choice.copy) < 0;
      wasMistaken ||= isOlder;
      const next = isOlder ? oldest : chooseAmong(copies, choice, nowMs);
      if (next !== undefined && next !== choice?.copy) this.#choose(source, next, nowMs);
    }
    for (const choice of this.#choices.values())
      if (choice.rival !== undefined && choice.rival.dueMs <= nowMs) choice.rival = undefined;
    return wasMistaken;
  }

  /** Takes note that a producer has sent something. Returns the chosen producer of its source, if that is another and is silent. */
  hear(producer: PeerId, nowMs: number): PeerId | undefined {
    const choice = this.#choiceFor(producer);
    if (choice === undefined) return undefined;
    if (choice.copy.peer === producer) {
      choice.heardAtMs = nowMs;
      choice.rival = undefined;
    }
    const isSilent = nowMs - choice.heardAtMs >= producerSwitch.silentMs;
    return isSilent && choice.rival === undefined ? choice.copy.peer : undefined;
  }

  /** Lets a producer take over from a silent one. Without a state it does so at once, or its item would be lost. */
  takeOver(producer: PeerId, hasState: boolean, nowMs: number): void {
    const [copy, choice] = [this.#copies.get(producer), this.#choiceFor(producer)];
    if (copy?.source === undefined || choice === undefined) return;
    if (hasState) choice.rival = { copy, dueMs: nowMs + producerSwitch.graceMs };
    else this.#choose(copy.source, copy, nowMs);
  }

  #isPresent(producer: PeerId): boolean {
    return this.#copies.get(producer)?.standing !== undefined;
  }

  #choiceFor(producer: PeerId): Choice | undefined {
    const source = this.sourceOf(producer);
    return source === undefined ? undefined : this.#choices.get(source);
  }

  #choose(source: string, copy: Copy, nowMs: number): void {
    this.#choices.set(source, { copy, heardAtMs: nowMs, rival: undefined });
  }

  #note(peer: PeerId, standing: ProducerStanding): Copy | undefined {
    const known = this.#copies.get(peer);
    // A subscription can outlast the catalog entry of its producer.
    const entry = this.#entryOf(peer) ?? known?.entry;
    if (entry === undefined) return undefined;
    const isNamed =
      known?.entry === entry && (known.source !== undefined || this.#unnamed.has(peer));
    const source = isNamed ? known.source : this.#name(entry);
    const { isSubscribed, isCaughtUp } = standing;
    const hasBrokenOff =
      known !== undefined &&
      !isCaughtUp &&
      (known.hasBrokenOff || (known.isSubscribed && !isSubscribed));
    const facts = { entry, source, standing, isSubscribed, hasBrokenOff };
    const copy = Object.assign(known ?? { peer, dueMs: 0 }, facts);
    this.#copies.set(peer, copy);
    return copy;
  }

  #name(entry: PeerEntry): string | undefined {
    try {
      const name = detached(() => this.#sourceOf(entry));
      checkType("the result of producers()", "a string", name, typeof name === "string");
      this.#unnamed.delete(entry.peer);
      return name;
    } catch (error) {
      this.#unnamed.set(entry.peer, error);
      return undefined;
    }
  }

  /** A producer that has left is remembered for a while, because its last items may be unread. */
  #forgetFormer(): void {
    const former = [...this.#copies.values()].filter(({ standing }) => standing === undefined);
    for (const { peer } of former) this.#unnamed.delete(peer);
    for (const { peer } of former.slice(0, -formerProducersMax)) this.#copies.delete(peer);
    for (const [source, { copy }] of this.#choices)
      if (this.sourceOf(copy.peer) !== source) this.#choices.delete(source);
  }
}

/** Returns the producer to fold among those of one source, which are sorted by age. */
function chooseAmong(
  copies: readonly Copy[],
  choice: Choice | undefined,
  nowMs: number,
): Copy | undefined {
  // If none may answer, one is still chosen, so that the node has a problem about it.
  const oldest = copies.find(mayAnswer);
  if (choice === undefined) return oldest ?? copies[0];
  const { copy, rival } = choice;
  const healthy = copies.filter(({ isSubscribed, hasBrokenOff }) => isSubscribed && !hasBrokenOff);
  if (!mayAnswer(copy)) return healthy[0] ?? oldest ?? (copies.includes(copy) ? copy : copies[0]);
  if (copy.hasBrokenOff || (!copy.isSubscribed && copy.dueMs <= nowMs)) return healthy[0] ?? copy;
  const isDue = rival !== undefined && rival.dueMs <= nowMs && healthy.includes(rival.copy);
  return isDue ? rival.copy : copy;
}

/** False if the producer has left, does not allow this node, or has an incompatible definition. */
function mayAnswer({ standing }: Copy): boolean {
  return standing !== undefined && (standing.isSubscribed || standing.isBehind);
}

function byAge(left: Copy, right: Copy): number {
  const difference = left.entry.version.epoch - right.entry.version.epoch;
  return difference || Number(left.peer > right.peer) - Number(left.peer < right.peer);
}
