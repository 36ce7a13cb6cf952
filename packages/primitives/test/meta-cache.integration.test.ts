import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { recentMetaBytesMax } from "../src/codec/superjson-meta.ts";

const program = fileURLToPath(import.meta.resolve("./meta-cache-bytes.ts"));
/** A compiler in the background could hold on to the cache. */
const flags = ["--expose-gc", "--single-threaded", "--no-flush-bytecode"];
const eightTimes = (json: string) => `[0,{${[..."abcdefgh"].map((key) => `"${key}":${json}`)}}]`;

it.each([
  ["slices of long texts", 60_000, '["Date"]'],
  ["long paths", 0, `{"${"ab.".repeat(1_000)}":0}`],
  ["nested arrays", 0, eightTimes(`${"[".repeat(60)}${"]".repeat(60)}`)],
  ["nested paths", 0, eightTimes(`${'{".":'.repeat(60)}0${"}".repeat(60)}`)],
  ["nested indices", 0, eightTimes(`${'{"34":'.repeat(60)}0${"}".repeat(60)}`)],
])("a cache that is full of %s stays within its bytes", (_, valueLength, values) => {
  const args = [...flags, program, String(valueLength), values];
  const bytes = Number(execFileSync(process.execPath, args, { encoding: "utf8" }));
  expect(bytes).toBeGreaterThan(recentMetaBytesMax / 50);
  expect(bytes).toBeLessThan(recentMetaBytesMax);
});
