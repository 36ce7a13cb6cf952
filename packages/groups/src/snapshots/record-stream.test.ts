import { equalBytes } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { recordReserveBytes } from "../config.ts";
import { cutRecords, RecordJoiner } from "./snapshot-file.ts";

function join(chunks: Iterable<Uint8Array>): Uint8Array[] | undefined {
  const joiner = new RecordJoiner();
  const records: Uint8Array[] = [];
  for (const chunk of chunks) {
    const ended = joiner.take(chunk);
    records.push(...ended);
  }
  return joiner.isBetweenRecords ? records : undefined;
}

function chunksOf(records: Iterable<Uint8Array>, bytes: number): Uint8Array[] {
  return [...cutRecords(records, bytes)].filter((chunk) => chunk !== undefined);
}

describe("records", () => {
  it("are equal after encoding and decoding, with any size of chunks", () => {
    const records = fc.array(fc.uint8Array({ maxLength: 50 }), { maxLength: 8 });
    fc.assert(
      fc.property(records, fc.integer({ min: 1, max: 70 }), (given, size) => {
        const chunks = chunksOf(given, size);
        expect(chunks.slice(0, -1).every((chunk) => chunk.byteLength === size)).toBe(true);
        expect(join(chunks)).toEqual(given);
      }),
    );
  });

  it("are invalid if the chunks end in the middle of one", () => {
    fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 20 }), (bytes) => {
        const [chunk = bytes] = chunksOf([bytes], 100);
        for (let cut = 1; cut < chunk.byteLength; cut++) {
          expect(join([chunk.subarray(0, cut)])).toBeUndefined();
        }
      }),
    );
  });

  it("of random bytes never make the decoder throw", { tags: "slow" }, () => {
    fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 12 })), (chunks) => {
        join(chunks);
      }),
    );
  });

  it("may have any size", { tags: "slow" }, () => {
    const large = Uint8Array.from({ length: 5 * recordReserveBytes + 1 }, (_, at) => at % 251);
    const [joined = new Uint8Array()] = join(chunksOf([large], 100_000)) ?? [];
    expect(equalBytes(joined, large)).toBe(true);
    const length = Uint8Array.of(255, 255, 255, 255);
    expect(new RecordJoiner().take(length)).toEqual([]);
  });

  it("are decoded only as far as chunks were read", () => {
    let given = 0;
    const chunks = cutRecords(
      (function* () {
        for (; ; given++) yield new Uint8Array(6);
      })(),
      30,
    );
    const take = (): void => {
      while (chunks.next().value === undefined);
    };
    take();
    expect(given).toBe(2);
    take();
    expect(given).toBe(5);
  });
});
