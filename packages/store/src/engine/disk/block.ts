import { afterAllKeys, type Entry, type Key, leadingNumber, readKey, writeKey } from "../table.ts";

// A block:   checksum u32 | id f64 | end of the records u16 | length of start u16 | length of end u16 | records |
//            start | end | zeros
// A record:  length of the key u16 | length of the payload u16 | version f64 | expiry f64 | key | payload
// A payload is the value itself, or a pointer to the row of a large value: id f64 | checksum u32 | length u32 |
// the first eight bytes of the value.
const headerBytes = 18;
const recordHeaderBytes = 20;
const pointerBytes = 24;
/** Stands for the length of a payload that is a pointer, and for the length of `afterAllKeys`. */
const special = 0xffff;

/** The row that holds a large value, and the checksum and length that it must have. */
export interface Pointer {
  readonly id: number;
  readonly checksum: number;
  readonly bytes: number;
}

/** Hands out the buffers of blocks and takes them back, so that a busy engine leaves little garbage. */
export interface BlockBuffers {
  take(bytes: number): Uint8Array;
  give(buffer: Uint8Array): void;
}

/**
 * All entries whose keys lie between `start` (included) and `end` (excluded), as sorted records in one buffer. A record
 * is addressed by its offset, which is valid until the block changes.
 */
export class EntryBlock {
  readonly id: number;
  readonly start: Key;
  /** The checksum with which it was last read or sealed; `undefined` if it has changed since. */
  checksum: number | undefined;
  /** True if the block was used since the cache last looked for a block to evict. */
  wasUsed = false;
  /** The offset after the record that was inserted last. It tells whether keys arrive in ascending order. */
  afterLastInsert = 0;
  readonly #buffers: BlockBuffers;
  #end: Key = afterAllKeys;
  /** The length of the prefix that all keys of the range have in common. */
  #sharedBytes = 0;
  #bytes: Uint8Array;
  #view: DataView;
  #recordsEnd = headerBytes;
  /**
   * The offset of the record before the record that was sought last, or of the first record. The
   * next search may begin here.
   */
  #finger = headerBytes;
  /** True while a checkpoint reads the buffer. A change then works on a copy. */
  #isLent = false;
  #isReleased = false;

  /** An empty block. */
  constructor(id: number, start: Key, end: Key, buffers: BlockBuffers, capacity = headerBytes) {
    this.id = id;
    this.start = start;
    this.#buffers = buffers;
    this.#bytes = buffers.take(capacity);
    this.#view = viewOf(this.#bytes);
    this.#setEnd(end);
  }

  /** The block that was sealed into a row; `undefined` if the row does not match its checksum. */
  static parse(
    row: Uint8Array,
    buffers: BlockBuffers,
    checksumOf: (bytes: Uint8Array) => number,
  ): EntryBlock | undefined {
    if (row.byteLength < headerBytes) return undefined;
    const view = viewOf(row);
    const checksum = view.getUint32(0);
    if (checksum !== checksumOf(row.subarray(4))) return undefined;
    const recordsEnd = view.getUint16(12);
    const start = readKey(row, recordsEnd, view.getUint16(14));
    const endBytes = view.getUint16(16);
    const end =
      endBytes === special ? afterAllKeys : readKey(row, recordsEnd + start.length, endBytes);
    const block = new EntryBlock(view.getFloat64(4), start, end, buffers, row.byteLength);
    block.#bytes.set(row);
    block.#recordsEnd = recordsEnd;
    block.checksum = checksum;
    return block;
  }

  get end(): Key {
    return this.#end;
  }

  /** The offset of the first record. */
  get first(): number {
    return headerBytes;
  }

  /** The offset after the last record. */
  get recordsEnd(): number {
    return this.#recordsEnd;
  }

  get recordBytes(): number {
    return this.#recordsEnd - headerBytes;
  }

  /** The bytes that its row needs. The row holds `start` a second time, for the index of the database. */
  get rowBytes(): number {
    return this.#recordsEnd + 2 * this.start.length + this.#end.length;
  }

  /** True once its buffer may belong to another block. */
  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** The offset of the record after the one at an offset. */
  next(at: number): number {
    const length = this.#view.getUint16(at + 2);
    return this.#payloadOffset(at) + (length === special ? pointerBytes : length);
  }

  /** The offsets of the records before an offset. */
  offsets(before: number = this.#recordsEnd): number[] {
    const offsets: number[] = [];
    for (let at = headerBytes; at < before; at = this.next(at)) offsets.push(at);
    return offsets;
  }

  /** The offset of the first record whose key is not below a key of the block's range. */
  seek(key: Key): number {
    // A write seeks the key that was just read, and keys often come in ascending order.
    if (this.#finger !== headerBytes && this.#compare(this.#finger, key) >= 0)
      this.#finger = headerBytes;
    let at = this.#finger;
    for (; at < this.#recordsEnd && this.#compare(at, key) < 0; at = this.next(at))
      this.#finger = at;
    return at;
  }

  /** Whether the record at the offset that {@link seek} returned has this key. */
  holds(at: number, key: Key): boolean {
    return at < this.#recordsEnd && this.#compare(at, key) === 0;
  }

  /** The key of a record, without its first `skip` bytes. */
  key(at: number, skip = 0): Key {
    return readKey(this.#bytes, at + recordHeaderBytes + skip, this.#view.getUint16(at) - skip);
  }

  version(at: number): number {
    return this.#view.getFloat64(at + 4);
  }

  expiresAt(at: number): number {
    return this.#view.getFloat64(at + 12);
  }

  /**
   * Returns the pointer to a record's value, or `undefined` if the value is in the block itself.
   */
  pointer(at: number): Pointer | undefined {
    if (this.#view.getUint16(at + 2) !== special) return undefined;
    const from = this.#payloadOffset(at);
    const view = this.#view;
    return {
      id: view.getFloat64(from),
      checksum: view.getUint32(from + 8),
      bytes: view.getUint32(from + 12),
    };
  }

  /** The first eight bytes of the value of a record that has a {@link pointer}, as a float. */
  leadingNumber(at: number): number {
    return this.#view.getFloat64(this.#payloadOffset(at) + 16);
  }

  /** The value of a record that has no {@link pointer}. It is a view, which is valid until the block changes or is released. */
  value(at: number): Uint8Array {
    return this.#bytes.subarray(this.#payloadOffset(at), this.next(at));
  }

  /** Inserts a record at the offset that {@link seek} returned for its key. */
  insert(at: number, key: Key, entry: Entry, payload: Uint8Array | Pointer): void {
    this.#moveTail(at, at + recordHeaderBytes + key.length + sizeOf(payload));
    this.#view.setUint16(at, key.length);
    writeKey(key, this.#bytes, at + recordHeaderBytes);
    this.#fill(at, entry, payload);
  }

  /** Replaces all of a record except its key. */
  replace(at: number, entry: Entry, payload: Uint8Array | Pointer): void {
    this.#moveTail(this.next(at), this.#payloadOffset(at) + sizeOf(payload));
    this.#fill(at, entry, payload);
  }

  remove(at: number): void {
    this.#moveTail(this.next(at), at);
  }

  /** Moves the records from `at` on into a new block. `before` is the offset of the last record that stays. */
  split(before: number, at: number, id: number): EntryBlock {
    // It is read anew rather than sliced from the key, because V8 compares a sliced string several times more slowly.
    const startBytes = sharedLength(this.key(before), this.key(at)) + 1;
    const start = readKey(this.#bytes, at + recordHeaderBytes, startBytes);
    const right = new EntryBlock(id, start, this.#end, this.#buffers);
    right.#append(this.#bytes.subarray(at, this.#recordsEnd));
    this.#recordsEnd = at;
    this.#finger = headerBytes;
    this.#setEnd(start);
    this.#moveTo(at); // the buffer may have grown for the record that caused the split
    return right;
  }

  /** Takes over the records and the range of the next block. */
  absorb(right: EntryBlock): void {
    this.#append(right.#bytes.subarray(headerBytes, right.#recordsEnd));
    this.#setEnd(right.#end);
  }

  clone(buffers: BlockBuffers): EntryBlock {
    const copy = new EntryBlock(this.id, this.start, this.#end, buffers);
    copy.#append(this.#bytes.subarray(headerBytes, this.#recordsEnd));
    return copy;
  }

  /**
   * Returns its row, which stays as it is until it is passed to {@link unseal}. Rows are padded to one size, so that
   * the database overwrites them in place and never has to move their neighbours.
   */
  seal(rowBytesMin: number, checksumOf: (bytes: Uint8Array) => number): Uint8Array {
    const { start } = this;
    const end = this.#end === afterAllKeys ? "" : this.#end;
    const length = Math.max(rowBytesMin, this.rowBytes) - start.length;
    if (length > this.#bytes.byteLength) this.#moveTo(length);
    const row = this.#bytes.subarray(0, length);
    const view = this.#view;
    view.setFloat64(4, this.id);
    view.setUint16(12, this.#recordsEnd);
    view.setUint16(14, start.length);
    view.setUint16(16, this.#end === afterAllKeys ? special : end.length);
    writeKey(start, row, this.#recordsEnd);
    writeKey(end, row, this.#recordsEnd + start.length);
    row.fill(0, this.#recordsEnd + start.length + end.length);
    this.checksum = checksumOf(row.subarray(4));
    view.setUint32(0, this.checksum);
    this.#isLent = true;
    return row;
  }

  /** Takes back the row of {@link seal}. */
  unseal(row: Uint8Array): void {
    if (!this.#isLent || this.#isReleased) this.#buffers.give(new Uint8Array(row.buffer));
    this.#isLent = false;
  }

  /** Gives its buffer back. The block must not be used afterwards. */
  release(): void {
    this.#isReleased = true;
    if (!this.#isLent) this.#buffers.give(this.#bytes);
  }

  #fill(at: number, entry: Entry, payload: Uint8Array | Pointer): void {
    const view = this.#view;
    const from = this.#payloadOffset(at);
    view.setFloat64(at + 4, entry.version);
    view.setFloat64(at + 12, entry.expiresAt);
    if (ArrayBuffer.isView(payload)) {
      view.setUint16(at + 2, payload.length);
      this.#bytes.set(payload, from);
    } else {
      view.setUint16(at + 2, special);
      view.setFloat64(from, payload.id);
      view.setUint32(from + 8, payload.checksum);
      view.setUint32(from + 12, payload.bytes);
      view.setFloat64(from + 16, leadingNumber(entry));
    }
  }

  #setEnd(end: Key): void {
    this.#end = end;
    this.#sharedBytes = sharedLength(this.start, end);
  }

  #payloadOffset(at: number): number {
    return at + recordHeaderBytes + this.#view.getUint16(at);
  }

  /** Compares the key of a record with a key of the block's range. */
  #compare(at: number, key: Key): number {
    const bytes = this.#bytes;
    const length = this.#view.getUint16(at);
    const common = Math.min(length, key.length);
    for (let index = this.#sharedBytes; index < common; index++) {
      const difference = (bytes[at + recordHeaderBytes + index] ?? 0) - key.charCodeAt(index);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  #append(records: Uint8Array): void {
    const at = this.#recordsEnd;
    this.#moveTail(at, at + records.byteLength);
    this.#bytes.set(records, at);
  }

  /** Moves the records that begin at one offset to another. Every change of the records begins here. */
  #moveTail(from: number, to: number): void {
    const recordsEnd = this.#recordsEnd + to - from;
    if (Math.min(from, to) <= this.#finger) this.#finger = headerBytes;
    if (this.#isLent || recordsEnd > this.#bytes.length) {
      this.#moveTo(Math.max(recordsEnd, this.#recordsEnd));
    }
    if (from !== to && from < this.#recordsEnd) this.#bytes.copyWithin(to, from, this.#recordsEnd);
    this.#recordsEnd = recordsEnd;
  }

  /** Moves the records into another buffer. */
  #moveTo(capacity: number): void {
    const bytes = this.#buffers.take(capacity);
    bytes.set(this.#bytes.subarray(0, this.#recordsEnd));
    if (!this.#isLent) this.#buffers.give(this.#bytes);
    this.#isLent = false;
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }
}

function sizeOf(payload: Uint8Array | Pointer): number {
  return ArrayBuffer.isView(payload) ? payload.length : pointerBytes;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function sharedLength(a: Key, b: Key): number {
  let length = 0;
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++;
  return length;
}
