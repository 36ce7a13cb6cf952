import { invariant } from "@mosaik/primitives/internal";
import { readAheadLimits } from "../../config.ts";
import type { Request } from "../../engine/wire.ts";

/** A `read-ahead` that has passed the barrier. `readAt` is the time at which it arrived. */
type EarlyRead = Extract<Request, { kind: "read-ahead" }> & { readonly readAt: number };

/** Carries out an encoded read, and passes the request for the page after it to `continued`, if there is such a page. */
type ReadPage = (
  request: Uint8Array,
  readAt: number,
  continued: (next: Uint8Array) => void,
) => Uint8Array | undefined;

/**
 * The pages that one client has asked for before it needs them. It holds only requests: a page is read when the link has
 * room for it, so a slow client costs no memory.
 */
export class EarlyReads {
  readonly #waiting: EarlyRead[] = [];
  /** By the id of an answered read, the request for the page after it. The oldest are forgotten. */
  readonly #following = new Map<number, Uint8Array>();

  get size(): number {
    return this.#waiting.length;
  }

  add(read: EarlyRead): void {
    this.#waiting.push(read);
  }

  /** Forgets the waiting reads, and returns their number. */
  clear(): number {
    return this.#waiting.splice(0).length;
  }

  /** Reads the oldest page that waits. It has no outcome if the page before it was the last, or was not read. */
  take(read: ReadPage): readonly [id: number, outcome: Uint8Array | undefined] {
    const first = this.#waiting.shift();
    invariant(first !== undefined, "an early read waits");
    const following = this.#following;
    const { id, after, readAt, request = following.get(after) } = first;
    following.delete(after);
    const continued = (next: Uint8Array): void => {
      for (const oldest of following.set(id, next).keys())
        if (following.size > readAheadLimits.readers) following.delete(oldest);
    };
    return [id, request && read(request, readAt, continued)];
  }
}
