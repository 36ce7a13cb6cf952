import { invariant } from "@mosaik/primitives/internal";
import { type Key, type Table, take } from "../../engine/table.ts";

// A position is a number of 128 bits. The first value of a list gets the middle one, and each value at an end goes a
// whole stride further. That is enough for 2^63 pushes in each direction, and for 64 insertions into the same gap.
const positionBytes = 16;
const middle = 1n << 127n;
const stride = 1n << 64n;
/** Moved values end up at least this far apart, times their number, so that the next move is far away. */
const spacingPerValue = 1n << 16n;

/**
 * Finds positions for `count` new values before the value at `next`, or at the end without it. It returns a function
 * that gives the key for each of them.
 *
 * If the gap is used up, the values around it are spread out first. The neighbourhood doubles until it is sparse enough,
 * which moves O(log n) values for each insertion on average (after Dietz and Sleator's order maintenance).
 */
export function makeRoom(table: Table, next: Key | undefined, count: number): (at: number) => Key {
  for (let reach = 0; ; reach = Math.max(1, 2 * reach)) {
    const before = take(table, { end: next, reverse: true }, reach + 1);
    const after = next === undefined ? [] : take(table, { start: next }, reach + 1);
    // The outermost neighbours stay where they are. At an end of the list there is no neighbour,
    // and the room is unlimited.
    const [low] = before.splice(reach).map(([key]) => positionOf(key));
    const [high] = after.splice(reach).map(([key]) => positionOf(key));
    const gaps = BigInt(before.length + count + after.length + 1);
    const spacing = low === undefined || high === undefined ? stride : (high - low) / gaps;
    if (spacing < (reach === 0 ? 1n : gaps * spacingPerValue)) continue;

    const origin = low ?? (high === undefined ? middle : high - gaps * stride);
    const keyAt = (slot: number): Key => keyOf(origin + BigInt(slot + 1) * spacing);
    const moved = [...before.reverse(), ...after];
    for (const [key] of moved) table.delete(key);
    for (const [at, [, { value, expiresAt }]] of moved.entries()) {
      table.put(keyAt(at < before.length ? at : at + count), value, expiresAt);
    }
    return (at) => keyAt(before.length + at);
  }
}

function positionOf(key: Key): bigint {
  invariant(key.length === positionBytes, "the keys of a list are positions");
  let position = 0n;
  for (let at = 0; at < positionBytes; at++)
    position = (position << 8n) | BigInt(key.charCodeAt(at));
  return position;
}

function keyOf(position: bigint): Key {
  invariant(position >= 0n && position < 2n * middle, "a list does not run out of positions");
  const bytes: number[] = [];
  for (let shift = 120n; shift >= 0n; shift -= 8n) bytes.push(Number((position >> shift) & 0xffn));
  return String.fromCharCode(...bytes);
}
