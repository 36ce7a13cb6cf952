import type { Clock, Timer } from "@mosaik/primitives";
import { backoffMs, equalBytes } from "@mosaik/primitives/internal";
import { submitBytesMax } from "../config.ts";
import type { RawDefinition } from "../machine/machine-definition.ts";
import { decodeCommandFrame } from "../peers/frames.ts";
import type { RaftEntry } from "../raft/log.ts";
import type { Outcome } from "../replica/outcome.ts";
import { type Applied, Replica } from "../replica/replica.ts";

/** A command frame of the former log, with its results there. */
interface Carried {
  readonly session: string;
  readonly sequence: number;
  readonly data: Uint8Array;
  readonly outcomes: readonly Outcome<unknown>[];
}

/** The longest wait before a retry, as a multiple of the first wait. */
const retryGrowthMax = 8;

export interface CarryoverInit {
  readonly clock: Clock;
  readonly definition: RawDefinition;
  /**
   * The complete logs of the former member: first the logs whose commands it had not carried over
   * yet, and then its own log.
   */
  readonly logs: readonly (readonly RaftEntry[])[];
  /** True if the commands of a client session are proposed again. */
  readonly isCarried: (session: string) => boolean;
  /** The state of the new member. */
  readonly replica: { findApplied(session: string, sequence: number): unknown };
  /** Wait before commands are proposed again for the first time, ms. */
  readonly retryMs: number;
  readonly isOpen: () => boolean;
  /** True once the new member's state may replace the former member's state. */
  readonly isCurrent: () => boolean;
  readonly submit: (entries: readonly Uint8Array[]) => void;
  /** Called with the number of commands that took effect here, and a text if something was lost. */
  readonly over: (applied: number, loss: string | undefined) => void;
}

/**
 * Proposes the commands of another instance's log again, in order, until all have taken effect
 * (R17). Every member that moves does this. There may be many observers, so an observer proposes
 * only its own clients' commands, which must come before their later commands. Frames keep their
 * session and sequence number, so each takes effect once (Raft thesis §6.3).
 */
export class Carryover {
  readonly #init: CarryoverInit;
  readonly #frames: readonly Carried[];
  #next = 0;
  #again: Timer | undefined;
  /** Number of frames that were proposed; they may not be applied yet. */
  #proposed = 0;
  /** Number of retries since a frame last took effect here. */
  #vainRetries = 0;
  #applied = 0;
  /** The number of commands whose result differs from their result in the former instance. */
  #different = 0;
  /** Commands that were refused, since too many client sessions had been forgotten. */
  readonly #lost = new Set<Carried>();
  #isOver = false;

  constructor(init: CarryoverInit) {
    this.#init = init;
    this.#frames = init.logs.flatMap((log) => framesOf(log, init));
  }

  /** True if commands are left that have not taken effect here. */
  get isPending(): boolean {
    return this.#next < this.#frames.length;
  }

  /** Continues after a change: the leader can be reached, or more was applied. */
  look(): void {
    const { replica, isCurrent, over } = this.#init;
    if (this.#isOver) return;
    for (let frame = this.#frames[this.#next]; frame; frame = this.#frames[this.#next]) {
      const isHere = replica.findApplied(frame.session, frame.sequence) !== "unseen";
      if (!isHere && !this.#lost.has(frame)) break;
      this.#next++;
      this.#vainRetries = 0;
    }
    if (this.isPending) return this.#propose();
    if (!isCurrent()) return;
    this.close();
    over(this.#applied, this.#loss);
  }

  get #loss(): string | undefined {
    const lost = [...this.#lost].flatMap(({ outcomes }) => outcomes).length;
    if (this.#different + lost === 0) return undefined;
    return (
      `two instances of the group merged: ${this.#different} commands of the younger one gave another ` +
      `result than before, and ${lost} could not be applied again`
    );
  }

  /** Records the result of a frame. */
  applied({ session, sequence, verdict, outcomes }: Applied<unknown>): void {
    if (this.#isOver || verdict === "duplicate" || verdict === "gap") return;
    const frame = this.#frames.find(
      (one, at) => at >= this.#next && one.session === session && one.sequence === sequence,
    );
    if (frame === undefined) return;
    if (verdict === "stale") return void this.#lost.add(frame);
    this.#applied += outcomes.length;
    const { result } = this.#init.definition;
    for (const [at, outcome] of outcomes.entries())
      if (!areSame(outcome, frame.outcomes[at], result)) this.#different++;
  }

  /** Proposes nothing more. */
  close(): void {
    this.#isOver = true;
    this.#again?.cancel();
  }

  #propose(): void {
    const { clock, isOpen, submit, retryMs } = this.#init;
    if (this.#proposed > this.#next || !isOpen()) return;
    const batch: Uint8Array[] = [];
    let bytes = 0;
    for (const { data } of this.#frames.slice(this.#next)) {
      if (batch.length > 0 && bytes + data.byteLength > submitBytesMax) break;
      bytes += data.byteLength;
      batch.push(data);
    }
    this.#proposed = this.#next + batch.length;
    submit(batch);
    this.#again?.cancel();
    // A new member sees its proposals only after it has caught up with the log, and every copy of them makes
    // that log longer. So it waits longer each time.
    const policy = { firstMs: retryMs, longestMs: retryMs * retryGrowthMax };
    this.#again = clock.after(backoffMs(policy, this.#vainRetries + 1, "no-jitter"), () => {
      this.#vainRetries++;
      this.#proposed = this.#next; // earlier proposals may be lost
      this.look();
    });
  }
}

/**
 * The command frames of a log that are carried over, with the outcomes that the machine gives when it
 * applies the log once more.
 */
function framesOf(
  entries: readonly RaftEntry[],
  { definition, isCarried }: Pick<CarryoverInit, "definition" | "isCarried">,
): Carried[] {
  const isWanted = ({ kind, data }: RaftEntry): boolean => {
    const frame = kind === "command" ? decodeCommandFrame(data) : undefined;
    return frame !== undefined && isCarried(frame.session);
  };
  if (!entries.some(isWanted)) return []; // as at an observer that only reads
  const replica = new Replica(definition, () => {});
  const frames: Carried[] = [];
  for (const entry of entries) {
    const frame = entry.kind === "command" ? decodeCommandFrame(entry.data) : undefined;
    const applied = replica.apply(entry);
    if (!frame || applied?.verdict !== "fresh" || !isCarried(frame.session)) continue;
    const { session, sequence } = frame;
    frames.push({ session, sequence, data: entry.data, outcomes: applied.outcomes });
  }
  return frames;
}

function areSame(
  one: Outcome<unknown>,
  other: Outcome<unknown> | undefined,
  { codec }: RawDefinition["result"],
): boolean {
  if (one.kind !== "result" || other?.kind !== "result") return one.kind === other?.kind;
  if (one.result === undefined || other.result === undefined) return one.result === other.result;
  return equalBytes(codec.encode(one.result), codec.encode(other.result));
}
