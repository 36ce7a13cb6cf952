import { copyFile, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { superjsonCodec } from "@mosaik/primitives";
import { bytesOf, installedPackages } from "../../../tooling/release/src/installed.ts";
import { pnpm, run } from "../../../tooling/release/src/run.ts";
import { packAll } from "../../../tooling/release/src/tarball.ts";
import { publishedPackages, root, withNeeds } from "../../../tooling/release/src/workspace.ts";
import type { BenchOptions } from "../options.ts";
import { rounded } from "../rounded.ts";
import type { BenchCase, Figures } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import { loadOf } from "../streams/load.ts";
import { inTurns } from "../turns.ts";
import { measureClient } from "./client-case.ts";

/** The cases. */
export const benchCases: readonly BenchCase[] = [
  { name: "installed", run: measureInstalled },
  { name: "client", run: measureClient },
  { name: "pages", run: measurePages },
  { name: "superjson", run: measureSuperjson },
];

/** The size of `npm install mosaik`, and what a node of it takes until it is ready, and at rest. */
async function measureInstalled({ quick }: BenchOptions): Promise<Figures> {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-weight-"));
  try {
    await install(folder);
    await copyFile(join(import.meta.dirname, "start.mjs"), join(folder, "start.mjs"));
    const start = async (...args: string[]): Promise<{ cpuMs: number; megabytes: number }> =>
      JSON.parse(await run(process.execPath, ["start.mjs", ...args], { cwd: folder }));
    const [ours = [], empty = []] = await inTurns(
      ["ready", "empty"],
      quick ? 5 : 21,
      async (until) => (await start(until)).cpuMs,
    );
    const modules = join(folder, "node_modules");
    return {
      packages: (await installedPackages(modules)).length,
      installedMegabytes: rounded((await bytesOf(modules)) / 1e6),
      readyCpuMs: rounded(median(ours)),
      emptyProgramCpuMs: rounded(median(empty)),
      idleMegabytes: rounded((await start("idle")).megabytes),
      emptyProgramMegabytes: rounded((await start("empty")).megabytes),
    };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Installs `mosaik` as it would be published. */
async function install(folder: string): Promise<void> {
  await pnpm(["run", "build", "--filter=./packages/*"]);
  const needed = withNeeds(await publishedPackages(), "mosaik");
  const tarballs = (await packAll(folder)).filter(({ name }) => needed.has(name));
  const dependencies = Object.fromEntries(tarballs.map(({ name, file }) => [name, `file:${file}`]));
  await writeFile(join(folder, "package.json"), JSON.stringify({ dependencies }));
  await run("npm", ["install", "--no-audit", "--no-fund"], { cwd: folder });
}

/** Compressed sizes of pages, with all that they load later. */
async function measurePages(): Promise<Figures> {
  const { bundle } = await import("../../../tooling/bundle/src/bundle.ts"); // slow to load
  const folder = await mkdtemp(join(tmpdir(), "mosaik-weight-"));
  const kilobytes = async (entry: string) => rounded((await bundle(entry, folder)).gzipped / 1e3);
  const page = async (source: string) => {
    const copy = join(folder, basename(source));
    await copyFile(join(root, source), copy);
    return kilobytes(copy);
  };
  try {
    await install(folder);
    return {
      streamsKilobytes: await page("tooling/bundle/src/streams-client.ts"),
      mapKilobytes: await page("tooling/bundle/src/data-client.ts"),
      everythingKilobytes: await kilobytes("mosaik"),
      bareLibp2pKilobytes: await page("bench/src/weight/bare-page.ts"),
    };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The time to encode an object of 1 KiB with a Date, beside `JSON.stringify`, which makes no bytes. */
async function measureSuperjson({ quick }: BenchOptions): Promise<Figures> {
  const load = loadOf({ name: "", codec: "superjson", bytes: 1_024, consumers: 1 });
  const value = load.item(1, 0);
  const count = quick ? 2_000 : 20_000;
  const sides = [() => superjsonCodec.encode(value), () => JSON.stringify(value)];
  const turn = async (encode: () => unknown): Promise<number> => {
    const beganMs = performance.now();
    for (let at = 0; at < count; at++) encode();
    return ((performance.now() - beganMs) * 1e3) / count;
  };
  await inTurns(sides, 1, turn); // a warm-up
  const [ours = [], json = []] = await inTurns(sides, 11, turn);
  return {
    oursUs: rounded(median(ours)),
    jsonUs: rounded(median(json)),
    timeRatio: rounded(medianRatio(ours, json)),
  };
}
