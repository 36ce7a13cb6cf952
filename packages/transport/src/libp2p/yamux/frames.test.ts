import { concatBytes, encodeHex } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { BacklogLimit, type FrameSocket, frameTypes, YamuxReader, YamuxWriter } from "./frames.ts";

/** A socket that counts calls, corked writes as one. What is written is in use until it was passed on. */
class Sink implements FrameSocket {
  destroyed = false;
  writable = true;
  calls = 0;
  readonly passedOn: Uint8Array[] = [];
  #waiting: Uint8Array[] = [];
  #isCorked = false;

  get writableLength(): number {
    return this.#waiting.reduce((sum, { byteLength }) => sum + byteLength, 0);
  }

  write(bytes: Uint8Array): boolean {
    this.#waiting.push(bytes);
    if (!this.#isCorked) this.calls++;
    return true;
  }

  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    this.calls++;
  }

  passOn(): void {
    for (const bytes of this.#waiting) this.passedOn.push(Uint8Array.from(bytes));
    this.#waiting = [];
  }
}

/**
 * Reads chunks and lists the frames. Every second part of data is copied; a chunk of which nothing else is in use is
 * overwritten.
 */
function read(chunks: readonly Uint8Array[]): string[] {
  const frames: string[] = [];
  let data: Uint8Array[] = [];
  let parts = 0;
  const reader = new YamuxReader({
    header: (type, flags, stream, length) =>
      void frames.push(`${type} ${flags} ${stream} ${length}`),
    data: (part, isLast) => {
      const isCopied = parts++ % 2 === 0;
      data.push(isCopied ? Uint8Array.from(part) : part);
      if (isLast) {
        frames.push(encodeHex(concatBytes(...data)));
        data = [];
      }
      return isCopied;
    },
    unknownVersion: (version) => void frames.push(`version ${version}`),
  });
  for (const bytes of chunks) {
    const chunk = Uint8Array.from(bytes);
    if (reader.push(chunk)) chunk.fill(0xff);
  }
  return frames;
}

const anyFrame = fc.record({
  flags: fc.integer({ min: 0, max: 0xffff }),
  stream: fc.integer({ min: 0, max: 0xffff_ffff }),
  data: fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.integer({ min: 4_000, max: 8_000 }).map((length) => new Uint8Array(length).fill(length)),
    fc.integer({ min: 8_000, max: 40_000 }).map((length) => new Uint8Array(length).fill(length)),
  ),
});

const someFrames = fc.array(anyFrame, { minLength: 1, maxLength: 6 });

it("frames come out as they went in, in one call a turn, however the bytes are cut", {
  tags: "slow",
}, async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.record({ frames: someFrames, isSlow: fc.boolean() }), { maxLength: 4 }),
      fc.integer({ min: 1, max: 5_000 }),
      async (turns, size) => {
        const sink = new Sink();
        const writer = new YamuxWriter(sink);
        for (const { frames, isSlow } of turns) {
          for (const { flags, stream, data } of frames) {
            writer.frame({ type: frameTypes.data, flags, stream, length: data.byteLength, data });
            writer.frame({ type: frameTypes.windowUpdate, flags, stream, length: 7 });
          }
          await Promise.resolve();
          if (!isSlow) sink.passOn();
        }
        sink.passOn();
        expect(sink.calls).toBe(turns.length);
        const written = concatBytes(...sink.passedOn);
        const chunks: Uint8Array[] = [];
        for (let at = 0; at < written.byteLength; at += size) {
          chunks.push(written.subarray(at, at + size));
        }
        const expected = turns
          .flatMap(({ frames }) => frames)
          .flatMap(({ flags, stream, data }) => [
            `0 ${flags} ${stream} ${data.byteLength}`,
            ...(data.byteLength > 0 ? [encodeHex(data)] : []),
            `1 ${flags} ${stream} 7`,
          ]);
        expect(read(chunks)).toEqual(expected);
      },
    ),
    { numRuns: 60 },
  );
});

it("nothing is read after a frame of an unknown version", () => {
  const frames = new Uint8Array(36);
  frames[12] = 3;
  expect(read([frames])).toEqual(["0 0 0 0", "version 3"]);
});

it("up to 1 MiB may wait in a fast socket, and 256 KiB as soon as it is slow", () => {
  let nowMs = 0;
  const limit = new BacklogLimit({ monotonic: () => nowMs });
  /** Fills the socket, which then writes at a speed; returns the KiB that it took. */
  const fill = (kibPerMs: number): number => {
    let kib = 0;
    while (!limit.isReachedBy(kib * 1024)) kib++;
    nowMs += kib / kibPerMs;
    limit.drained();
    return kib;
  };
  expect([Infinity, 500, 500, 500].map(fill)).toEqual([256, 512, 1024, 1024]);
  expect([8, 8, 1, 1].map(fill)).toEqual([1024, 400, 400, 256]);
});
