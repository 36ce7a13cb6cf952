import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { ByteReader } from "@mosaik/primitives/internal";
import { Builder } from "./builder.ts";
import { holes } from "./cursor.ts";
import { continueChecksum, formatName, formatVersion, Tag } from "./format.ts";
import { integrityLevels, isBytesKind, Kind } from "./values.ts";

const checksumBytes = 4;

/** Restores a state from the chunks of `encodeState`, in their order and with their boundaries. */
export class StateDecoder {
  readonly #objects: object[] = [];
  readonly #names: unknown[] = [];
  #checksum = 0;
  #builder: Builder | undefined;

  /** The state, once the last chunk was taken. */
  get state(): object | undefined {
    return this.#builder ? undefined : this.#objects[0];
  }

  /**
   * Decodes the next chunk, and keeps no reference to it.
   *
   * @throws `INVALID_VALUE` if the chunk is damaged, out of order, or of another format; `INCOMPATIBLE` if it
   * is of a later version of this format.
   */
  take(chunk: Uint8Array): void {
    try {
      const reader = this.#open(chunk);
      while (reader.left > 0) this.#readItem(reader);
    } catch (cause) {
      if (isMosaikError(cause, "INCOMPATIBLE")) throw cause;
      throw new MosaikError(
        "INVALID_VALUE",
        "the snapshot is damaged, or was not written by a machine with `initial`: a machine that changes between `create` and `initial` needs `version`, `previous` and `migrate`",
        { cause },
      );
    }
  }

  #open(chunk: Uint8Array): ByteReader {
    const body = chunk.subarray(0, -checksumBytes);
    const reader = new ByteReader(body);
    this.#checksum = continueChecksum(this.#checksum, body);
    if (this.#checksum !== new ByteReader(chunk, body.length).u32()) reader.refuse();
    if (this.#objects.length === 0) readMark(reader); // after the checksum, so that damage is not taken for a later version
    return reader;
  }

  #readItem(reader: ByteReader): void {
    if (this.state) reader.refuse();
    const tag = reader.u8();
    if (tag <= Kind.buffer) {
      const kind = tag as Kind; // kinds are numbered without gaps
      const bytes = isBytesKind(kind) ? reader.raw(reader.varint()) : undefined;
      this.#builder = new Builder(kind, bytes, this.#builder);
      this.#objects.push(this.#builder.target);
      return;
    }
    const builder = this.#builder ?? reader.refuse();
    if (tag === Tag.end) this.#builder = builder.parent;
    else if (tag === Tag.integrity) reader.oneOf(integrityLevels)(builder.target);
    else builder.add(this.#readValue(tag, reader));
  }

  #readValue(tag: number, reader: ByteReader): unknown {
    switch (tag) {
      case Tag.knownName:
        return this.#names[reader.varint()] ?? reader.refuse();
      case Tag.newName: {
        const number = reader.varint();
        this.#names[number] = this.#readValue(reader.u8(), reader);
        return this.#names[number];
      }
      case Tag.reference:
        return this.#objects[reader.varint()] ?? reader.refuse();
      case Tag.string:
        return reader.utf8(reader.varint());
      case Tag.escapedString:
        return JSON.parse(reader.utf8(reader.varint()));
      case Tag.bigint:
        return BigInt(reader.utf8(reader.varint()));
      case Tag.natural:
        return reader.varint();
      case Tag.float:
        return reader.f64();
      case Tag.nan:
        return Number.NaN;
      case Tag.true:
        return true;
      case Tag.false:
        return false;
      case Tag.null:
        return null;
      case Tag.undefined:
        return undefined;
      case Tag.holes:
        return holes;
      default:
        return reader.refuse();
    }
  }
}

function readMark(reader: ByteReader): void {
  if (!reader.skipIf(formatName)) reader.refuse();
  const version = reader.u8();
  if (version <= formatVersion) return;
  const message = `the state has format ${version}, and this release reads format ${formatVersion}: install the release that wrote it`;
  throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
}
