import fc from "fast-check";
import { expect, test } from "vitest";
import { splitLines } from "./split-lines.ts";

/** Line feeds, other characters that end lines elsewhere, and bytes that are not UTF-8. */
const input = fc
  .array(fc.constantFrom([10], [10], [13], [0xe2, 0x80, 0xa8], [0xff], [0], [97], [98, 99]), {
    maxLength: 60,
    size: "max",
  })
  .map((parts) => Buffer.from(parts.flat()));

async function* cut(bytes: Uint8Array, sizes: readonly number[]): AsyncGenerator<Uint8Array> {
  let start = 0;
  for (const size of sizes) {
    yield bytes.subarray(start, start + size);
    start += size;
  }
  yield bytes.subarray(start);
}

const tooLong = (number: number): Error => new Error(`line ${number} is too long`);

test("the lines, and the first that is too long, do not depend on the chunks", async () => {
  const sizes = fc.array(fc.nat(9), { maxLength: 40, size: "max" });
  await fc.assert(
    fc.asyncProperty(input, sizes, fc.nat(30), async (bytes, sizes, bytesMax) => {
      const whole = bytes.toString("latin1").split("\n");
      if (whole.at(-1) === "") whole.pop();
      const long = whole.findIndex((line) => line.length > bytesMax);
      const lines: { number: number; bytes: Uint8Array }[] = [];
      let failure: unknown;
      try {
        for await (const line of splitLines(cut(bytes, sizes), bytesMax, tooLong)) lines.push(line);
      } catch (error) {
        failure = error;
      }
      // The lines are compared only now, so that one whose memory was used again would show.
      expect(
        lines.map((line) => [line.number, Buffer.from(line.bytes).toString("latin1")]),
      ).toEqual(whole.slice(0, long < 0 ? undefined : long).map((line, at) => [at + 1, line]));
      expect(failure).toEqual(long < 0 ? undefined : tooLong(long + 1));
    }),
  );
});

test("a line without an end is refused at the first byte too many", async () => {
  let read = 0;
  async function* endless(): AsyncGenerator<Uint8Array> {
    for (;;) {
      read += 1;
      yield Uint8Array.of(97);
    }
  }
  await expect(splitLines(endless(), 1_000, tooLong).next()).rejects.toThrow("line 1 is too long");
  expect(read).toBe(1_001);
});
