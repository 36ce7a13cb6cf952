import { isDeepStrictEqual } from "node:util";
import { type Codec, ok, rawCodec, type Schema, superjsonCodec } from "@mosaik/primitives";
import { Packr } from "msgpackr";
import { z } from "zod";
import { msgpackCodec } from "../../../examples/msgpack-codec.ts";
import { type Arrivals, firstNumber, marks } from "./arrivals.ts";
import type { BenchCase } from "./cases.ts";
import { blockSamples, rowSamples, type Samples } from "./samples.ts";

/** The items of a case: how they are made, and how they are read again. */
export interface Load {
  readonly codec: Codec;
  /** If there is a schema, our side uses it with `ourCodec`, and `codec` is only for the other sides. */
  readonly schema?: Schema | undefined;
  /** Default: the default codec. */
  readonly ourCodec?: Codec;
  /** How many bytes an item has, encoded. */
  readonly itemBytes: number;
  /** An item with a number and marks. The bytes of a raw one are used again, later. */
  item(number: number, mark: number): unknown;
  /** An item as it came out of the codec has arrived. */
  received(item: unknown, arrivals: Arrivals): void;
  /** An encoded item has arrived, somewhere in a buffer. */
  receivedBytes(buffer: Uint8Array, start: number, end: number, arrivals: Arrivals): void;
}

/** The items of a case. */
export function loadOf(bench: BenchCase): Load {
  switch (bench.codec) {
    case "raw":
      return new RawLoad(bench.bytes);
    case "superjson":
      return new ValueLoad(superjsonCodec, bench.bytes);
    case "typed-text":
      return new ValueLoad(checkedJson, bench.bytes, { schema: TypedTrade, hasRows: false });
    case "typed-rows":
      return new ValueLoad(checkedJson, bench.bytes, { schema: TypedTrade, hasRows: true });
    case "dated-rows":
      return sampleLoad(rowSamples(bench.length), superjsonCodec);
    case "blocks-default":
      return sampleLoad(blockSamples(bench.length), superjsonCodec);
    case "blocks-msgpackr":
      return sampleLoad(blockSamples(bench.length), msgpackCodec);
  }
}

/** Raw items are made in turn in buffers of so many bytes: senders may copy at the end of a turn. */
const ringBytes = 256 * 1024;

/** Bytes: the number in the first four, the marks in the fifth, the number's low byte in the last. */
class RawLoad implements Load {
  readonly codec = rawCodec as Codec; // is given nothing but bytes here
  readonly itemBytes: number;
  readonly #ring: readonly Uint8Array[];
  #next = 0;

  constructor(bytes: number) {
    this.itemBytes = bytes;
    this.#ring = Array.from({ length: 4 + Math.floor(ringBytes / bytes) }, () =>
      new Uint8Array(bytes).map((_, index) => index),
    );
  }

  item(number: number, mark: number): Uint8Array {
    const bytes = this.#ring[this.#next] ?? new Uint8Array(this.itemBytes);
    this.#next = (this.#next + 1) % this.#ring.length;
    bytes[0] = number;
    bytes[1] = number >>> 8;
    bytes[2] = number >>> 16;
    bytes[3] = number >>> 24;
    bytes[4] = mark;
    bytes[bytes.length - 1] = number;
    return bytes;
  }

  received(item: unknown, arrivals: Arrivals): void {
    if (item instanceof Uint8Array) this.receivedBytes(item, 0, item.byteLength, arrivals);
    else arrivals.fail("an item is not a Uint8Array");
  }

  receivedBytes(buffer: Uint8Array, start: number, end: number, arrivals: Arrivals): void {
    if (end - start !== this.itemBytes) return arrivals.fail(`an item has ${end - start} bytes`);
    const low = buffer[start] ?? 0;
    const number =
      low |
      ((buffer[start + 1] ?? 0) << 8) |
      ((buffer[start + 2] ?? 0) << 16) |
      ((buffer[start + 3] ?? 0) << 24);
    if (buffer[end - 1] !== low) return arrivals.fail(`the end of item ${number} is wrong`);
    arrivals.take(number, buffer[start + 4] ?? 0);
  }
}

/** A trade, as an order book would stream it. */
interface Trade {
  readonly n: number;
  readonly mark: number;
  readonly price: number;
  readonly note: string;
  readonly at?: Date | number;
  readonly rows?: readonly Row[];
}

interface Row {
  readonly id: string;
  readonly side: "buy" | "sell";
  readonly price: number;
  readonly quantity: number;
}

/** A trade with a timestamp in place of its date, which JSON could not carry. */
const TypedTrade = z.object({
  n: z.number(),
  mark: z.number(),
  price: z.number(),
  note: z.string(),
  at: z.number().optional(),
  rows: z
    .array(
      z.object({
        id: z.string(),
        side: z.enum(["buy", "sell"]),
        price: z.number(),
        quantity: z.number(),
      }),
    )
    .optional(),
});

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** What users of a broker write: plain JSON, which only the receiver validates. */
const checkedJson: Codec = {
  id: "checked-json",
  encode: (value) => encoder.encode(JSON.stringify(value)),
  decode: (bytes) => ok(TypedTrade.parse(JSON.parse(decoder.decode(bytes)))),
};

/** Largest size of the encoded length of a note. */
const noteHeadBytes = 4;

/** Objects whose encoded form has the size asked for: number, rows, a date, and a note that fills up. */
class ValueLoad implements Load {
  readonly codec: Codec;
  readonly schema: Schema | undefined;
  readonly itemBytes: number;
  readonly #note: string;
  readonly #rows: readonly Row[] | undefined;
  readonly #at: Date | number;

  constructor(codec: Codec, bytes: number, options: { schema?: Schema; hasRows?: boolean } = {}) {
    const { schema, hasRows = bytes >= 256 } = options;
    const atMs = 1_700_000_000_000;
    this.#at = schema === undefined ? new Date(atMs) : atMs;
    this.schema = schema;
    this.codec = codec;
    const sizeOf = (rows: readonly Row[] | undefined, note: string): number =>
      codec.encode(this.#trade(firstNumber, 0, rows, note)).byteLength;
    this.#rows = hasRows ? rowsFor(bytes, (rows) => sizeOf(rows, "")) : undefined;
    const missing = Math.max(0, bytes - sizeOf(this.#rows, ""));
    let note = "x".repeat(Math.max(0, missing - noteHeadBytes));
    while (sizeOf(this.#rows, note) < bytes) note += "x";
    this.#note = note;
    this.itemBytes = sizeOf(this.#rows, note);
  }

  item(number: number, mark: number): Trade {
    return this.#trade(number, mark, this.#rows, this.#note);
  }

  received(item: unknown, arrivals: Arrivals): void {
    if (!isTrade(item)) return arrivals.fail("an item is not a trade");
    if (item.note !== this.#note || item.rows?.length !== this.#rows?.length) {
      return arrivals.fail(`item ${item.n} is not as it was sent`);
    }
    arrivals.take(item.n, item.mark);
  }

  receivedBytes(buffer: Uint8Array, start: number, end: number, arrivals: Arrivals): void {
    const decoded = this.codec.decode(buffer.subarray(start, end));
    if (decoded.ok) this.received(decoded.value, arrivals);
    else arrivals.fail(decoded.error.message);
  }

  #trade(n: number, mark: number, rows: readonly Row[] | undefined, note: string): Trade {
    if (rows === undefined) return { n, mark, price: 101.25, note };
    return { n, mark, price: 101.25, note, at: this.#at, rows };
  }
}

/** As many rows as fit into `bytes`. */
function rowsFor(bytes: number, sizeOf: (rows: readonly Row[]) => number): readonly Row[] {
  const rowAt = (index: number): Row => ({
    id: `order-${1_000 + index}`,
    side: index % 2 === 0 ? "buy" : "sell",
    price: 100 + (index % 64) / 4,
    quantity: 10 + index,
  });
  const make = (length: number): Row[] => Array.from({ length }, (_, index) => rowAt(index));
  let [fits, tooMany] = [0, 1];
  while (sizeOf(make(tooMany)) <= bytes) [fits, tooMany] = [tooMany, 2 * tooMany];
  while (tooMany - fits > 1) {
    const middle = (fits + tooMany) >>> 1;
    if (sizeOf(make(middle)) <= bytes) fits = middle;
    else tooMany = middle;
  }
  return make(fits);
}

function isTrade(value: unknown): value is Trade {
  return typeof value === "object" && value !== null && "n" in value && "mark" in value;
}

/** Sends the samples in turn. The other sides use bare msgpackr, and only their receiver validates. */
function sampleLoad({ schema: fields, values }: Samples, ourCodec: Codec): Load {
  const schema = fields.extend({ n: z.number(), mark: z.number() });
  const packr = new Packr({ moreTypes: true });
  const read = (bytes: Uint8Array) => schema.parse(packr.unpack(bytes));
  const item = (n: number, mark: number) => ({ n, mark, ...values[n % values.length] });
  const received = (value: unknown, arrivals: Arrivals): void => {
    const { n, mark } = value as ReturnType<typeof item>; // the schema has accepted it
    arrivals.take(n, mark);
    // Comparing costs as much as decoding, so it happens once in a run, after the time was taken.
    if ((mark & marks.last) !== 0 && !isDeepStrictEqual(value, item(n, mark))) {
      arrivals.fail(`item ${n} is not as it was sent`);
    }
  };
  return {
    schema,
    ourCodec,
    codec: {
      id: "checked-msgpackr",
      encode: (value) => packr.pack(value),
      decode: (bytes) => ok(read(bytes)),
    },
    itemBytes: packr.pack(item(firstNumber, marks.none)).byteLength,
    item,
    received,
    receivedBytes: (buffer, start, end, arrivals) =>
      received(read(buffer.subarray(start, end)), arrivals),
  };
}
