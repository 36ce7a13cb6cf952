import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import type { BenchCase } from "../run-cases.ts";
import type { EngineCalls, Load } from "./process.ts";

const loads: Readonly<Record<string, Load>> = {
  "100B": { entries: 1_000_000, valueBytes: 100, samples: 100_000 },
  "10KiB": { entries: 40_000, valueBytes: 10 * 1_024, samples: 20_000 },
  "200KiB": { entries: 2_000, valueBytes: 200 * 1_024, samples: 1_000 },
};

const root = join(import.meta.dirname, "..", "..", "..");

/** The cases: each size of values on each engine. */
export const benchCases: readonly BenchCase[] = Object.entries(loads).flatMap(([size, load]) =>
  (["ours", "sqlite", "lmdb"] as const).map(
    (side): BenchCase => ({
      name: `${size}-${side}`,
      run: async ({ quick }, seats) => {
        const folder = await mkdtemp(join(root, "node_modules", ".engines-")); // on the repository's disk
        const share = quick ? 0.1 : 1;
        const scaled = { ...load, entries: load.entries * share, samples: load.samples * share };
        try {
          const child = seats.start<EngineCalls>(new URL("process.ts", import.meta.url), side);
          return await child.call("measure", { ...scaled, side, folder });
        } finally {
          await rm(folder, { recursive: true, force: true });
        }
      },
    }),
  ),
);
