import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../../tooling/release/src/run.ts";
import { buildPackages, commitOf, compileProgram, root } from "../build.ts";
import { prefixed } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import { rounded } from "../rounded.ts";
import type { Figures } from "../run-cases.ts";
import { median } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { Used } from "./client.ts";

/** What the built packages add to a process that joins a data node, and uses a map and a queue. */
export async function measureClient({ quick, baseline, met }: BenchOptions): Promise<Figures> {
  buildPackages();
  const checkouts = Object.entries({ ours: root, ...(baseline !== undefined && { baseline }) });
  if (baseline !== undefined) met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
  const cleanups: (() => unknown)[] = [];
  try {
    const sides = [];
    for (const [name, checkout] of checkouts) {
      const folder = await mkdtemp(join(tmpdir(), "mosaik-weight-"));
      cleanups.push(() => rm(folder, { recursive: true }));
      const source = join(import.meta.dirname, "client.ts");
      const program = fileURLToPath(await compileProgram(source, folder, checkout));
      const dataNode = spawn(process.execPath, [program, "data-node"], {
        stdio: ["ignore", "pipe", "inherit"],
      });
      cleanups.push(() => dataNode.kill());
      const [seed] = await once(dataNode.stdout, "data", { signal: AbortSignal.timeout(60_000) });
      sides.push({ name, program, seed: String(seed).trim() });
    }
    const found = await inTurns(sides, quick ? 7 : 21, async ({ program, seed }) => {
      const use = async (...args: string[]): Promise<Used> =>
        JSON.parse(await run(process.execPath, [program, ...args]));
      const { megabytes, ...times } = await use("client", seed);
      return { megabytes, addedMegabytes: megabytes - (await use("empty")).megabytes, ...times };
    });
    const figures: Record<string, number> = {};
    for (const [index, { name }] of sides.entries()) {
      const runs = found[index] ?? [];
      for (const figure of Object.keys(runs[0] ?? {}) as (keyof (typeof runs)[number])[]) {
        figures[prefixed(name, figure)] = rounded(median(runs.map((used) => used[figure])));
      }
    }
    return figures;
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}
