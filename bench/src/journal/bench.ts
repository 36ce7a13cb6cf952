import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import type { RaftEntry } from "@mosaik/groups";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import { type DurableLog, sides } from "./sides.ts";

/** The cases: how many entries are made durable together. */
export const benchCases: readonly BenchCase[] = [1, 100].map((size) => ({
  name: `append-${size}`,
  run: (options) => measure(size, options),
}));

const root = join(import.meta.dirname, "..", "..", "..");
const data = new Uint8Array(64).fill(7);

/** Entries a second that each side makes durable, one batch after the other. */
async function measure(size: number, { quick }: BenchOptions): Promise<Figures> {
  const ms = quick ? 300 : 1_000;
  const folder = await mkdtemp(join(root, "node_modules", ".journal-")); // on the repository's disk
  const logs: { readonly log: DurableLog; next: number }[] = [];
  try {
    for (const [name, open] of Object.entries(sides)) {
      const own = join(folder, name);
      await mkdir(own);
      logs.push({ log: await open(own), next: 1 });
    }
    const turn = async (side: (typeof logs)[number]): Promise<number> => {
      const begin = performance.now();
      let count = 0;
      while (performance.now() - begin < ms) {
        await side.log.append(entries(side.next, size));
        side.next += size;
        count += size;
      }
      return (count * 1_000) / (performance.now() - begin);
    };
    await inTurns(logs, 1, turn); // a warm-up
    const [ours = [], sqlite = [], leveldb = []] = await inTurns(logs, quick ? 5 : 9, turn);
    return {
      oursPerS: Math.round(median(ours)),
      sqlitePerS: Math.round(median(sqlite)),
      leveldbPerS: Math.round(median(leveldb)),
      ratioToSqlite: rounded(medianRatio(ours, sqlite)),
      ratioToLeveldb: rounded(medianRatio(ours, leveldb)),
    };
  } finally {
    await Promise.all(logs.map(({ log }) => log.close()));
    await rm(folder, { recursive: true, force: true });
  }
}

function entries(first: number, size: number): RaftEntry[] {
  return Array.from({ length: size }, (_, at) => ({
    index: first + at,
    term: 1,
    kind: "command",
    data,
    configuration: undefined,
  }));
}

const rounded = (ratio: number): number => Math.round(ratio * 100) / 100;
