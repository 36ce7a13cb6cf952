// A scene is a short story of nodes of two releases, for what the load of the rolling upgrade does not reach.
//
// To add one, add a file to `scenes/`. It exports `play`, and the programs that `play` lets its actors run. Actors of
// both releases load that file, so it may import only what both have, and nothing but types from this folder.
import { readdirSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { ProcessReaper } from "@mosaik/testing/internal/processes";
import type { Release } from "../../../packages/mosaik/test/soak/release.ts";
import { type Cast, Stage } from "./stage.ts";

/** The module of a scene. */
interface SceneModule {
  /** Says what is played, and which release has which role. */
  title(cast: Cast): string;
  /** Throws if the releases do not work together. */
  play(stage: Stage, cast: Cast): Promise<void>;
}

/** The result of one play of a scene. */
interface Play {
  readonly scene: string;
  readonly title: string;
  readonly violations: readonly string[];
}

const scenesFolder = new URL("scenes/", import.meta.url);

/** The names of all scenes. */
export const sceneNames: readonly string[] = readdirSync(scenesFolder).map((file) =>
  basename(file, ".ts"),
);

/** Plays each scene twice, so that each release has both roles. It prints its progress and the violations to stderr. */
export async function playScenes(
  names: readonly string[],
  releases: { readonly earlier: Release; readonly later: Release },
  reaper: ProcessReaper,
): Promise<Play[]> {
  const { earlier, later } = releases;
  const plays: Play[] = [];
  for (const name of names) {
    plays.push(await playScene(name, { ...releases, one: earlier, other: later }, reaper));
    plays.push(await playScene(name, { ...releases, one: later, other: earlier }, reaper));
  }
  return plays;
}

async function playScene(name: string, cast: Cast, reaper: ProcessReaper): Promise<Play> {
  const url = new URL(`${name}.ts`, scenesFolder).href;
  const scene: SceneModule = await import(url);
  const stage = new Stage(url, await mkdtemp(join(tmpdir(), "mosaik-scene-")), reaper);
  const startedAt = performance.now();
  const violations: string[] = [];
  try {
    await scene.play(stage, cast);
  } catch (error) {
    violations.push(error instanceof Error ? `${error.stack}` : `${error}`);
  }
  violations.push(...(await stage.close()));

  const title = scene.title(cast);
  const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
  if (violations.length === 0) {
    await rm(stage.folder, { recursive: true });
    process.stderr.write(`ok     ${name} in ${seconds} s: ${title}\n`);
  } else {
    const kept = `the output and the disks of the processes are in ${stage.folder}`;
    const lines = [`FAILED ${name} in ${seconds} s: ${title}`, ...violations, kept];
    process.stderr.write(`${lines.join("\n")}\n`);
  }
  return { scene: name, title, violations };
}
