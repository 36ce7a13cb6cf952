import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import {
  type Annotation,
  type Meta,
  missesPerEntry,
  RecentMeta,
  recentMetaBytesMax,
} from "./superjson-meta.ts";

let unique = 0;

/** Parses a text just when it is the turn of an unknown text to be kept. */
function keep(recent: RecentMeta, text: string, envelopeLength: number): Meta {
  for (let count = 1; count < missesPerEntry; count++) recent.parse(`{"v":${unique++}}`, 100);
  return recent.parse(text, envelopeLength);
}

function parseAllPaths(annotation: Annotation | undefined): void {
  for (const child of annotation?.children() ?? []) parseAllPaths(child.annotation);
}

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

function liveBytes(): number {
  // Some garbage, such as unused code, goes only after several collections.
  for (let round = 0; round < 3; round++) collectGarbage();
  return getHeapStatistics().used_heap_size;
}

it("a frequent meta is kept among others that never repeat", () => {
  const recent = new RecentMeta();
  const frequent = () => recent.parse('{"values":["Date"],"v":1}', 100);
  for (let count = 0; count < missesPerEntry; count++) {
    recent.parse(`{"v":${count}}`, 100);
    frequent();
  }
  expect(frequent()).toBe(frequent());
});

const eightTimes = (json: string) => `[0,{${[..."abcdefgh"].map((key) => `"${key}":${json}`)}}]`;

it.each([
  ["slices of long texts", 60_000, '["Date"]'],
  ["long paths", 0, `{"${"ab.".repeat(1_000)}":0}`],
  ["nested arrays", 0, eightTimes(`${"[".repeat(60)}${"]".repeat(60)}`)],
  ["nested paths", 0, eightTimes(`${'{".":'.repeat(60)}0${"}".repeat(60)}`)],
  ["nested indices", 0, eightTimes(`${'{"34":'.repeat(60)}0${"}".repeat(60)}`)],
])(
  "a cache that is full of %s stays within its bytes",
  { tags: "slow" },
  (_, valueLength, values) => {
    const textOf = (at: number) => `{"values":${values},"v":${at}}`;
    const add = (recent: RecentMeta, at: number) => {
      const envelope = "€".repeat(valueLength) + textOf(at);
      return keep(recent, envelope.slice(valueLength), envelope.length);
    };
    // The cache is fullest just before it forgets its first entry.
    const trial = new RecentMeta();
    const first = add(trial, 0);
    let capacity = 0;
    while (capacity < 500 && trial.parse(textOf(0), 0) === first) add(trial, ++capacity);

    const caches = [new RecentMeta()];
    const fill = (recent: RecentMeta) => {
      for (let at = 0; at < capacity; at++) parseAllPaths(add(recent, at).annotation);
    };
    caches.forEach(fill);
    const bytesWithCache = liveBytes();
    caches.length = 0;
    const bytes = bytesWithCache - liveBytes();
    expect(bytes).toBeGreaterThan(recentMetaBytesMax / 50);
    expect(bytes).toBeLessThan(recentMetaBytesMax);
  },
);
