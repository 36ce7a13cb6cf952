// A service can attach a few bytes to an offer, which discovery passes on without reading them. They travel in the
// entry as far as it has room, and in the answers of a peer whose offers do not all fit into its entry.
import { type Digest, decodeId, encodeId } from "@mosaik/primitives";
import { ByteWriter, decodeHex, encodeHex } from "@mosaik/primitives/internal";
import { notedIdBytes } from "../config.ts";

/** The notes of one kind of offer, in hexadecimal, by id. */
export type OfferNotes = ReadonlyMap<Digest, string>;

/** Encodes ids one after the other, each followed by its note. */
export function encodeNotes(notes: readonly (readonly [Digest, string])[]): Uint8Array {
  const writer = new ByteWriter(notes.length * notedIdBytes);
  for (const [id, note] of notes) writer.raw(encodeId(id)).raw(decodeHex(note));
  return writer.finish();
}

/** Decodes the result of {@link encodeNotes}. The bytes must have passed the schema. */
export function decodeNotes(bytes: Uint8Array): OfferNotes {
  const notes = new Map<Digest, string>();
  for (let at = 0; at < bytes.byteLength; at += notedIdBytes) {
    const note = encodeHex(bytes.subarray(at + 32, at + notedIdBytes));
    notes.set(decodeId(bytes.subarray(at, at + 32)), note);
  }
  return notes;
}
