// A published message is one data frame: the length of its subject in two bytes, the subject in UTF-8, and the value.
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import {
  frameHeaderBytes,
  frameKinds,
  frameLength,
  writeFrameHeader,
} from "@mosaik/transport/internal";
import { isSubject } from "./subjects.ts";

const subjectOffset = frameHeaderBytes + 2;

/** The most bytes that the frame of a message can take. */
export function messageFrameBytesMax(subject: string, value: Uint8Array): number {
  return subjectOffset + 3 * subject.length + value.byteLength;
}

/** Writes the frame of a message at an offset, and returns the length of its payload. */
export function writeMessageFrame(
  into: Uint8Array,
  at: number,
  subject: string,
  value: Uint8Array,
): number {
  const subjectBytes = writeSubject(into, at + subjectOffset, subject);
  into[at + frameHeaderBytes] = subjectBytes >>> 8;
  into[at + frameHeaderBytes + 1] = subjectBytes;
  into.set(value, at + subjectOffset + subjectBytes);
  const payloadBytes = 2 + subjectBytes + value.byteLength;
  writeFrameHeader(into, at, frameKinds.data, payloadBytes);
  return payloadBytes;
}

function writeSubject(into: Uint8Array, at: number, subject: string): number {
  for (let index = 0; index < subject.length; index++) {
    const unit = subject.charCodeAt(index);
    if (unit > 0x7f) {
      const encoded = encodeUtf8(subject);
      into.set(encoded, at);
      return encoded.byteLength;
    }
    into[at + index] = unit;
  }
  return subject.length;
}

/** Calls `receive` for each message in some data frames. Stops and returns false at a frame that is not valid. */
export function readMessageFrames(
  frames: Uint8Array,
  receive: (subject: string, value: Uint8Array) => void,
): boolean {
  const { buffer, byteOffset, byteLength } = frames;
  for (let at = 0; at < byteLength; ) {
    const end = at + frameHeaderBytes + frameLength(frames, at);
    const from = at + subjectOffset;
    const valueAt = from + (((frames[from - 2] ?? 0) << 8) | (frames[from - 1] ?? 0));
    const subject = valueAt <= end ? readSubject(frames, from, valueAt) : "";
    if (!isSubject(subject)) return false;
    receive(subject, new Uint8Array(buffer, byteOffset + valueAt, end - valueAt));
    at = end;
  }
  return true;
}

/** One reusable array for each length of a short subject, which is decoded faster this way than by a `TextDecoder`. */
const unitsByLength: number[][] = [];
const shortSubjectMax = 64;

/** Returns an empty text, which is no subject, if the bytes are not UTF-8. */
function readSubject(frames: Uint8Array, from: number, to: number): string {
  const length = to - from;
  if (length <= shortSubjectMax) {
    unitsByLength[length] ??= Array.from({ length }, () => 0);
    const units = unitsByLength[length];
    let bits = 0;
    for (let index = 0; index < length; index++) {
      const unit = frames[from + index] ?? 0;
      units[index] = unit;
      bits |= unit;
    }
    if (bits <= 0x7f) return String.fromCharCode(...units);
  }
  try {
    return decodeUtf8(frames.subarray(from, to));
  } catch {
    return "";
  }
}
