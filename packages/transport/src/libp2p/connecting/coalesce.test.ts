import { defaultLogger } from "@libp2p/logger";
import { AbstractMessageStream, type SendResult } from "@libp2p/utils";
import { concatBytes, equalBytes } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { Uint8ArrayList } from "uint8arraylist";
import { describe, expect, it } from "vitest";
import { heldWindowBytesMax, heldWindowsMax, joinedBytesMax } from "../options.ts";
import { coalesceWrites, WindowUpdates, WriteQueue } from "./coalesce.ts";

/** A stream that keeps what is sent, with room for so many bytes until it is emptied. */
class Sink extends AbstractMessageStream {
  readonly sent: Uint8Array[] = [];
  readonly #room: number;
  #held = 0;

  constructor(room = Number.POSITIVE_INFINITY) {
    super({ log: defaultLogger().forComponent("test") });
    this.#room = room;
    coalesceWrites(this);
  }

  /** The sizes of what was sent. */
  get sizes(): number[] {
    return this.sent.map((bytes) => bytes.byteLength);
  }

  /** Makes room. */
  empty(): void {
    this.#held = 0;
    this.safeDispatchEvent("drain");
  }

  override sendData(data: Uint8ArrayList): SendResult {
    for (const bytes of data) this.sent.push(bytes);
    this.#held += data.byteLength;
    return { sentBytes: data.byteLength, canSendMore: this.#held < this.#room };
  }

  override async close(): Promise<void> {}
  override sendReset(): void {}
  override sendPause(): void {}
  override sendResume(): void {}
}

describe("coalesced writes", () => {
  it("go out together when the turn is over", async () => {
    const sink = new Sink();
    for (const byte of [1, 2, 3]) expect(sink.send(Uint8Array.of(byte))).toBe(true);
    expect(sink.sent).toEqual([]);
    await Promise.resolve();
    expect(sink.sent).toEqual([Uint8Array.of(1, 2, 3)]);
  });

  it("take along window updates, which cause no write by themselves", async () => {
    const sink = new Sink();
    const update = Uint8Array.of(0, 1, 0, 0, 0, 0, 0, 1, 0, 0, 0, 9);
    expect(sink.send(update)).toBe(true);
    await Promise.resolve();
    expect(sink.sent).toEqual([]);
    sink.send(Uint8Array.of(7));
    await Promise.resolve();
    expect(sink.sent).toEqual([Uint8Array.of(7, ...update)]);
  });

  it("go out at once where there is enough for a piece", () => {
    const sink = new Sink();
    for (let sent = 0; sent < joinedBytesMax; sent += 1000) sink.send(new Uint8Array(1000));
    expect(sink.sizes).toEqual([joinedBytesMax]);
  });

  it("leave a large buffer as it is, beside its header", async () => {
    const sink = new Sink();
    const large = new Uint8Array(joinedBytesMax);
    sink.send(new Uint8ArrayList(new Uint8Array(12), large));
    await Promise.resolve();
    expect(sink.sizes).toEqual([12, joinedBytesMax]);
    expect(sink.sent[1]?.buffer).toBe(large.buffer);
  });

  it("wait, in order, while the stream has no room, and tell of it", async () => {
    const sink = new Sink(100);
    expect(sink.send(new Uint8Array(100).fill(1))).toBe(true);
    await Promise.resolve();
    expect(sink.send(Uint8Array.of(2))).toBe(false);
    expect(sink.send(Uint8Array.of(3))).toBe(false);
    await Promise.resolve();
    expect(sink.sizes).toEqual([100]);
    sink.empty();
    expect(sink.sent.slice(1)).toEqual([Uint8Array.of(2, 3)]);
    expect(sink.writableNeedsDrain).toBe(false);
  });

  it("keep a drain that they used up themselves from those above", async () => {
    const sink = new Sink(joinedBytesMax);
    let drains = 0;
    sink.addEventListener("drain", () => drains++);
    sink.send(new Uint8Array(joinedBytesMax));
    sink.send(new Uint8Array(joinedBytesMax));
    sink.send(new Uint8Array(1));
    await Promise.resolve();
    sink.empty();
    expect([sink.sizes.length, drains]).toEqual([2, 0]);
    sink.empty();
    expect([sink.sizes.length, drains]).toEqual([3, 1]);
  });

  it("vanish where the stream has ended, without harm", async () => {
    const sink = new Sink();
    sink.send(Uint8Array.of(1));
    sink.abort(new Error("gone"));
    await Promise.resolve();
    expect(sink.sent).toEqual([]);
  });
});

/** A frame of yamux: version 0, kind, flags, stream, length. */
function frame(kind: number, flags: number, stream: number, length: number): Uint8Array {
  const bytes = new Uint8Array(12);
  const view = new DataView(bytes.buffer);
  view.setUint8(1, kind);
  view.setUint16(2, flags);
  view.setUint32(4, stream);
  view.setUint32(8, length);
  return bytes;
}

const update = (stream: number, length: number): Uint8Array => frame(1, 0, stream, length);

describe("window updates", () => {
  it("wait, added up by stream, and are given once", () => {
    const updates = new WindowUpdates();
    for (const [stream, length] of [
      [1, 100],
      [2, 50],
      [1, 7],
    ] as const) {
      expect(updates.hold(update(stream, length))).toBe(true);
    }
    expect(updates.take()).toEqual([update(1, 107), update(2, 50)]);
    expect(updates.take()).toEqual([]);
  });

  it("do not wait where they make room for much, together or by themselves, or there are many", () => {
    const updates = new WindowUpdates();
    expect(updates.hold(update(1, heldWindowBytesMax + 1))).toBe(false);
    expect(updates.hold(update(1, heldWindowBytesMax))).toBe(true);
    expect(updates.hold(update(1, 1))).toBe(false);
    for (let stream = 2; stream <= heldWindowsMax; stream++) updates.hold(update(stream, 1));
    expect(updates.hold(update(1_000, 1))).toBe(false);
  });

  it.each([
    ["data", frame(0, 0, 1, 9)],
    ["a ping", frame(2, 1, 0, 9)],
    ["a farewell", frame(3, 0, 0, 0)],
    ["an update that opens a stream", frame(1, 1, 1, 9)],
    ["an update that accepts a stream", frame(1, 2, 1, 9)],
    ["an update that ends a stream", frame(1, 4, 1, 0)],
    ["something shorter", update(1, 9).subarray(1)],
    ["a header with its data", new Uint8Array(13)],
  ])("are told from %s, which never waits", (_, other) => {
    const updates = new WindowUpdates();
    expect(updates.hold(other)).toBe(false);
    expect(updates.take()).toEqual([]);
  });
});

function takeAll(queue: WriteQueue): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let piece = queue.take(); piece !== undefined; piece = queue.take()) pieces.push(piece);
  return pieces;
}

it("joins small neighbours", () => {
  const queue = new WriteQueue();
  for (const byte of [1, 2, 3]) queue.push(Uint8Array.of(byte));
  expect(takeAll(queue)).toEqual([Uint8Array.of(1, 2, 3)]);
});

it("hands a large buffer out as it went in", () => {
  const queue = new WriteQueue();
  const large = new Uint8Array(joinedBytesMax + 1);
  for (const bytes of [Uint8Array.of(1), large, Uint8Array.of(2)]) queue.push(bytes);
  const pieces = takeAll(queue);
  expect(pieces.map((piece) => piece.byteLength)).toEqual([1, large.byteLength, 1]);
  expect(pieces[1]).toBe(large);
});

it("forgets what waits when told to", () => {
  const queue = new WriteQueue();
  queue.push(Uint8Array.of(1));
  queue.clear();
  expect([queue.byteLength, queue.take()]).toEqual([0, undefined]);
});

it("gives back what it got, in order, in pieces that could not be fewer two by two", () => {
  const size = fc.oneof(fc.nat(100), fc.nat(joinedBytesMax + 100));
  fc.assert(
    fc.property(fc.array(fc.record({ size, take: fc.boolean() })), (steps) => {
      const queue = new WriteQueue();
      const given = steps.map(({ size }, index) => new Uint8Array(size).fill(index));
      const taken: Uint8Array[] = [];
      steps.forEach(({ take }, index) => {
        queue.push(given[index] ?? new Uint8Array());
        const piece = take ? queue.take() : undefined;
        if (piece !== undefined) taken.push(piece);
      });
      const rest = takeAll(queue);
      expect(equalBytes(concatBytes(...taken, ...rest), concatBytes(...given))).toBe(true);
      expect(queue.byteLength).toBe(0);
      for (let index = 1; index < rest.length; index++) {
        const both = (rest[index - 1]?.byteLength ?? 0) + (rest[index]?.byteLength ?? 0);
        expect(both).toBeGreaterThan(joinedBytesMax);
      }
    }),
    { numRuns: 50 },
  );
});
