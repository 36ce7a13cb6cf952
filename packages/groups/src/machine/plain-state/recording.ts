// Commands wait only while a state is recorded. That checks every object, but reads no string, builds no object, and
// remembers few identities. The recording is encoded or hashed while later commands change the state.

import { Cursor, end, isObject } from "./cursor.ts";
import { LargeMap } from "./large-map.ts";
import { integrityOf, isBytesKind, Kind } from "./values.ts";

/** A step records about this many items, which takes a few milliseconds. */
const stepItems = 16_384;
/** Copying this many bytes takes about as long as recording an item. */
const bytesPerItem = 64;
/** Up to this size, recording an object without children again costs less than remembering it. */
const forgottenSlotsMax = 24;
/** One long array would be copied whenever it grows. */
const pageBits = 13;
const pageMask = 2 ** pageBits - 1;

/**
 * A state as it was, as a list of slots. A primitive takes one slot. An object takes one for its identity and one for
 * a link. If the object was recorded before, the link points back to that place. Otherwise it points past the object's
 * content, which follows: its kind with its integrity level, and then its items or its bytes.
 * The casts in this file follow from that layout.
 */
export class Recording {
  length = 0;
  readonly #pages: unknown[][] = [[]];

  get(at: number): unknown {
    return this.#pages[at >>> pageBits]?.[at & pageMask];
  }

  set(at: number, value: unknown): void {
    (this.#pages[at >>> pageBits] as unknown[])[at & pageMask] = value;
  }

  push(value: unknown): void {
    this.set(this.length++, value);
    if ((this.length & pageMask) === 0) this.#pages.push(new Array(pageMask + 1));
  }
}

/**
 * Records a state, and yields between steps. The state must not change before the last step.
 *
 * @throws `UnsupportedValueError` from the step that reaches such a value.
 */
export function* recordState(state: object): Generator<void, Recording> {
  const recorder = new Recorder(state);
  while (!recorder.step()) yield;
  return recorder.recording;
}

class Recorder {
  readonly recording = new Recording();
  readonly #known = new LargeMap<object, number>();
  /** Where each of the objects that are being read begins. */
  readonly #starts: number[] = [];
  #cursor: Cursor | string = "state";
  /** True until the present object shows a child. No cycle can lead back to it before that. */
  #isLeaf = true;
  #work = 0;

  constructor(state: object) {
    this.#enter(state);
  }

  /** Does one step, and returns true if the whole state is recorded. */
  step(): boolean {
    for (this.#work = 0; typeof this.#cursor !== "string"; this.#work++) {
      if (this.#work >= stepItems) return false;
      const item = this.#cursor.next();
      if (isObject(item)) this.#addChild(this.#cursor, item);
      else if (item === end) this.#leave(this.#cursor);
      else this.recording.push(item);
    }
    return true;
  }

  #addChild({ source }: Cursor, child: object): void {
    if (this.#isLeaf) this.#known.set(source, this.#starts.at(-1) as number);
    this.#isLeaf = false;
    const start = this.#known.get(child);
    if (start === undefined) return this.#enter(child);
    this.recording.push(child);
    this.recording.push(start);
  }

  #enter(value: object): void {
    const { recording } = this;
    this.#cursor = new Cursor(value, this.#cursor);
    this.#isLeaf = true;
    this.#starts.push(recording.length);
    const { kind, bytes } = this.#cursor;
    recording.push(value);
    recording.push(0);
    recording.push(kind | (integrityOf(value) << 8));
    if (!bytes) return;
    recording.push(new Uint8Array(bytes));
    this.#work += Math.ceil(bytes.length / bytesPerItem);
  }

  #leave({ source, parent, bytes }: Cursor): void {
    const { recording } = this;
    const start = this.#starts.pop() as number;
    recording.set(start + 1, recording.length);
    if (this.#isLeaf && (bytes || recording.length - start > forgottenSlotsMax))
      this.#known.set(source, start);
    this.#isLeaf = false;
    this.#cursor = parent;
  }
}

/** Reads the items that a {@link Cursor} has read from one object, beginning with the root. */
export class RecordedCursor {
  /** The live object. It may have changed since, so only its identity counts. */
  readonly source: object;
  readonly kind: Kind;
  readonly integrity: number;
  readonly bytes: Uint8Array | undefined;
  readonly parent: RecordedCursor | undefined;
  /** True if the last item was the name of a property. */
  isAtName = false;
  readonly #recording: Recording;
  readonly #end: number;
  #at: number;
  #childStart = 0;

  constructor(recording: Recording, start = 0, parent?: RecordedCursor) {
    this.#recording = recording;
    this.parent = parent;
    this.source = recording.get(start) as object;
    this.#end = recording.get(start + 1) as number;
    const header = recording.get(start + 2) as number;
    this.kind = (header & 0xff) as Kind;
    this.integrity = header >> 8;
    this.#at = start + 3;
    this.bytes = isBytesKind(this.kind) ? (recording.get(this.#at++) as Uint8Array) : undefined;
  }

  /** Returns the next item, or {@link end}. An object is only an identity: {@link enter} gives its content. */
  next(): unknown {
    const at = this.#at;
    if (at === this.#end) return end;
    this.isAtName = this.kind <= Kind.nullPrototype && !this.isAtName;
    const item = this.#recording.get(this.#at++);
    if (isObject(item)) {
      const link = this.#recording.get(this.#at++) as number;
      this.#childStart = Math.min(link, at);
      if (link > at) this.#at = link;
    }
    return item;
  }

  /** Returns a cursor for the last item, which must be an object. */
  enter(): RecordedCursor {
    return new RecordedCursor(this.#recording, this.#childStart, this);
  }
}
