// Fills a cache of annotations, and prints the bytes that it keeps alive. It needs a heap of its own, because the garbage
// of other tests would be counted too. The arguments are the length of each value, and the JSON of its annotations.
import { getHeapStatistics } from "node:v8";
import {
  type Annotation,
  type Meta,
  missesPerEntry,
  RecentMeta,
} from "../src/codec/superjson-meta.ts";

const [valueLength, values] = [Number(process.argv[2]), process.argv[3]];
const textOf = (at: number) => `{"values":${values},"v":${at}}`;
let unique = 0;

/** Parses a slice of an envelope just when it is the turn of an unknown text to be kept. */
function add(recent: RecentMeta, at: number): Meta {
  for (let count = 1; count < missesPerEntry; count++) recent.parse(`{"v":${unique++}}`, 100);
  const envelope = "€".repeat(valueLength) + textOf(at);
  return recent.parse(envelope.slice(valueLength), envelope.length);
}

/** The cache is fullest just before it forgets its first entry. */
function findCapacity(): number {
  const trial = new RecentMeta();
  const first = add(trial, 0);
  let capacity = 0;
  while (capacity < 500 && trial.parse(textOf(0), 0) === first) add(trial, ++capacity);
  return capacity;
}

function parseAllPaths(annotation: Annotation | undefined): void {
  for (const child of annotation?.children() ?? []) parseAllPaths(child.annotation);
}

function liveBytes(): number {
  // Some garbage goes only after several collections.
  for (let round = 0; round < 3; round++) globalThis.gc?.();
  return getHeapStatistics().used_heap_size;
}

const caches: RecentMeta[] = [];

function fillCache(capacity: number): void {
  const recent = new RecentMeta();
  for (let at = 0; at < capacity; at++) parseAllPaths(add(recent, at).annotation);
  caches.push(recent);
}

fillCache(findCapacity());
const bytesWithCache = liveBytes();
caches.length = 0;
const bytes = bytesWithCache - liveBytes();
process.stdout.write(String(bytes));
