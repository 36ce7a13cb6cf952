import { bytesToHex, hexToBytes } from "@noble/hashes/utils.js";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Up to this length, a loop is several times faster than calling the encoder. */
const shortTextMax = 64;

/** Encodes a string as UTF-8. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortTextMax) return encoder.encode(text);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit > 0x7f) return encoder.encode(text);
    bytes[at] = unit;
  }
  return bytes;
}

/**
 * Decodes UTF-8 bytes.
 *
 * @throws `TypeError` if the bytes are not valid UTF-8.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Encodes bytes as lower-case hexadecimal digits, two per byte. */
export function encodeHex(bytes: Uint8Array): string {
  return bytesToHex(bytes);
}

/**
 * Decodes hexadecimal digits to bytes.
 *
 * @throws `Error` if the text is not an even number of hexadecimal digits.
 */
export function decodeHex(text: string): Uint8Array {
  return hexToBytes(text);
}

/** Concatenates the parts into one array. */
export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.byteLength;
  const whole = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.byteLength;
  }
  return whole;
}

/**
 * Compares two arrays byte by byte, and returns -1, 0 or 1. A prefix sorts before the longer array.
 */
export function compareBytes(left: Uint8Array, right: Uint8Array): -1 | 0 | 1 {
  const shared = Math.min(left.byteLength, right.byteLength);
  for (let index = 0; index < shared; index++) {
    const difference = (left[index] ?? 0) - (right[index] ?? 0);
    if (difference !== 0) return difference < 0 ? -1 : 1;
  }
  if (left.byteLength === right.byteLength) return 0;
  return left.byteLength < right.byteLength ? -1 : 1;
}

/** True if two arrays are equal. The time that it takes does not depend on their content. */
export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  if (left.byteLength !== right.byteLength) return false;
  let difference = 0;
  for (let index = 0; index < left.byteLength; index++) {
    difference |= (left[index] ?? 0) ^ (right[index] ?? 0);
  }
  return difference === 0;
}

/** Formats a number of bytes in a decimal unit, such as `512 B`, `48 kB`, `8590 MB` or `25 GB`. */
export function formatBytes(count: number): string {
  if (count < 10_000) return `${Math.round(count)} B`;
  if (count < 10_000_000) return `${Math.round(count / 1_000)} kB`;
  if (count < 10_000_000_000) return `${Math.round(count / 1_000_000)} MB`;
  return `${Math.round(count / 1_000_000_000)} GB`;
}
