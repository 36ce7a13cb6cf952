// V8 answers every 8 to 64 MB of dropped buffers with a full collection, which costs more than all the work that has
// filled them. So a large buffer has one owner, an object, and is freed through that object when its work is done. The
// first owner is the array that was allocated. Other views of the buffer, slabs and an application's bytes own nothing,
// so freeing them has no effect. A buffer that nobody frees is left to the garbage collector.

/** Smaller buffers are left to the garbage collector. The setup of our tests lowers this size to 0. */
export const freedBytesMin: number =
  Reflect.get(globalThis, Symbol.for("mosaik.tests.freedBytesMin")) ?? 8 * 1_024;

/**
 * The first buffer that is freed makes loops over bytes slower in the whole process. So nothing is freed before a buffer
 * of four times that size, which a batch of small writes does not reach.
 */
let isFreeing = false;

const owned = new WeakMap<object, ArrayBufferLike[]>();

/**
 * Allocates an array that owns its buffer, whatever its size. **It may contain old data**, so write all of it. Like a
 * part of a slab, it is not its whole buffer, so code that keeps only whole buffers makes a copy of it.
 */
export function allocateOwned(length: number): Uint8Array {
  // Node has a function that does not fill the memory with zeros first.
  const whole = globalThis.Buffer?.allocUnsafeSlow(8 + length) ?? new Uint8Array(8 + length);
  return adoptBytes(new Uint8Array(whole.fill(0, 0, 8).buffer, 8, length));
}

/** Makes an array the owner of its buffer. The buffer must be new, and nobody else may have a view of it. */
export function adoptBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= freedBytesMin) owned.set(bytes, [bytes.buffer]);
  return bytes;
}

/** True if {@link freeBytes} would free something. */
export function ownsBytes(owner: object): boolean {
  return owned.has(owner);
}

/** Gives the buffers of one owner to another, which must be the last to need them. */
export function passBytes(from: object, to: object): void {
  const buffers = owned.get(from);
  if (buffers === undefined) return;
  owned.delete(from);
  owned.set(to, owned.get(to)?.concat(buffers) ?? buffers);
}

/** Frees the buffers that a value owns, if any. **Every view of them becomes empty.** */
export function freeBytes(owner: unknown): void {
  const buffers = owned.get(owner as object); // a weak map has no entry for a primitive
  if (buffers === undefined) return;
  owned.delete(owner as object);
  for (const buffer of buffers) {
    isFreeing ||= buffer.byteLength >= 4 * freedBytesMin;
    // No buffer here is shared between threads. Older browsers cannot free one.
    if (isFreeing) (buffer as ArrayBuffer).transfer?.(0);
  }
}
