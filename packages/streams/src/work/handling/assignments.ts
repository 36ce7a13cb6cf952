import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import { settledMax } from "../../config.ts";
import type { RawSource } from "../../consumer/raw-source.ts";
import type { Assign, ReturnedParcel, Settle } from "../../wire.ts";

/** An `assign` message with its encoded items. */
export interface Assignment extends Assign {
  /** Id of the first item. */
  readonly firstId: number;
  readonly items: readonly Uint8Array[];
}

/** Collects the data frames that follow each `assign` message, which may arrive in any number of parts. */
export class AssignmentReader {
  #incomplete: (Assignment & { readonly items: Uint8Array[] }) | undefined;
  #nextId = 0;

  /** Begins an assignment. Returns false if the message is not valid now. */
  begin(message: Assign): boolean {
    const { sequences, lengths } = message;
    const items = lengths?.reduce((sum, length) => sum + length, 0) ?? sequences.length;
    if (this.#incomplete !== undefined || items !== sequences.length) return false;
    if (items === 0 || lengths?.includes(0)) return false;
    this.#incomplete = { ...message, firstId: this.#nextId, items: [] };
    this.#nextId += items;
    return true;
  }

  /** Adds items. Returns the assignment once it is complete. */
  receive(frames: Uint8Array, count: number): Assignment | "incomplete" | "unexpected" {
    const assignment = this.#incomplete;
    if (assignment === undefined) return "unexpected";
    const { items, sequences } = assignment;
    if (items.length + count > sequences.length) return "unexpected";
    for (let at = 0; at < frames.byteLength; ) {
      const length = frameLength(frames, at);
      at += frameHeaderBytes;
      items.push(new Uint8Array(frames.buffer, frames.byteOffset + at, length));
      at += length;
    }
    if (items.length < sequences.length) return "incomplete";
    this.#incomplete = undefined;
    return assignment;
  }
}

/** The subscription of a consumer group's member to one producer. */
export interface GroupSource extends RawSource {
  /** Sends a report, and frees the part of the window that the settled items used. */
  settle(message: Settle, cost: number): void;
}

/** Collects what a member has to tell one producer, and sends it once per turn of the event loop. */
export class Settlements {
  readonly source: GroupSource;
  /** True once the subscription has ended: the producer has taken all items back. */
  isOver = false;
  readonly #nextReport: OncePerTurn;
  #done: number[] = [];
  #returned: ReturnedParcel[] = [];
  #cost = 0;
  #idleMs = 0;
  #isBusy = false;
  #hasStopped = false;

  constructor(source: GroupSource, clock: Clock) {
    this.source = source;
    this.#nextReport = new OncePerTurn(clock, () => this.#send());
  }

  /** Acknowledges `count` items, from the item with this id on. */
  finish(id: number, count: number, cost: number): void {
    const done = this.#done;
    const lastCount = done[done.length - 1] ?? 0;
    if (done.length > 0 && (done[done.length - 2] ?? 0) + lastCount === id) {
      done[done.length - 1] = lastCount + count;
    } else done.push(id, count);
    this.#added(cost);
  }

  /** Gives back the rest of a parcel. */
  giveBack(parcel: ReturnedParcel, cost: number): void {
    this.#returned.push(parcel);
    this.#added(cost);
  }

  /** Records that a handler had been idle for this long when items arrived. It goes with the next report. */
  noteIdle(ms: number): void {
    this.#idleMs = Math.max(this.#idleMs, Math.floor(ms));
  }

  /** Says whether the producer should send no more items for now. */
  setBusy(isBusy: boolean): void {
    if (isBusy === this.#isBusy) return;
    this.#isBusy = isBusy;
    this.#nextReport.schedule();
  }

  /** Says that no handler runs or will start, so that the producer need not hold any key. */
  stop(): void {
    this.#hasStopped = true;
    this.#nextReport.schedule();
  }

  /** Sends what has been collected now. */
  flush(): void {
    this.#nextReport.flush();
  }

  #added(cost: number): void {
    this.#cost += cost;
    this.#nextReport.schedule();
    if (this.#done.length / 2 + this.#returned.length >= settledMax) this.flush();
  }

  #send(): void {
    const [done, returned, cost] = [this.#done, this.#returned, this.#cost];
    this.#done = [];
    this.#returned = [];
    this.#cost = 0;
    const message: Settle = {
      kind: "settle",
      ...(done.length > 0 && { done }),
      ...(returned.length > 0 && { returned }),
      ...(this.#idleMs > 0 && { idleMs: this.#idleMs }),
      ...(this.#isBusy && { isBusy: true }),
      ...(this.#hasStopped && { hasStopped: true }),
    };
    this.#idleMs = 0;
    this.source.settle(message, cost);
  }
}
