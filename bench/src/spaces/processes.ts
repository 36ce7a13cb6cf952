import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { bundleProgram } from "../build.ts";
import type { Seats } from "../run-cases.ts";
import { processCpuMs } from "../size/measure.ts";
import { sum } from "../statistics.ts";

const diskFolder = join(import.meta.dirname, "../../node_modules/.cache/spaces");

/** Creates a folder that is removed with the stack, and bundles a program of this benchmark into it. */
export async function prepare(seats: Seats, stack: AsyncDisposableStack, file: string) {
  await mkdir(diskFolder, { recursive: true });
  const folder = await mkdtemp(join(diskFolder, "run-"));
  stack.adopt(createProcessReaper("bench spaces", folder), (reaper) => reaper.close());
  stack.defer(() => seats.stop());
  const program = bundleProgram(join(import.meta.dirname, file), join(folder, "bundled"));
  return { folder, program };
}

/** Measures what some work costs the data nodes. */
export async function measure<Result>(
  dataNodes: readonly { readonly pid: number }[],
  work: () => Promise<Result>,
) {
  const read = (since: readonly number[] = []) =>
    Promise.all(dataNodes.map(async ({ pid }, at) => (await processCpuMs(pid)) - (since[at] ?? 0)));
  const cpuBefore = await read();
  const startMs = performance.now();
  const result = await work();
  const tookMs = performance.now() - startMs;
  const cpuMs = await read(cpuBefore);
  return { result, tookMs, busiestCpuMs: Math.max(...cpuMs), allCpuMs: sum(cpuMs) };
}
