import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import type { Assign } from "../wire.ts";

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
