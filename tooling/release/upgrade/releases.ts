import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { version } from "../../../packages/mosaik/src/version.ts";
import type { Release } from "../../../packages/mosaik/test/soak/release.ts";
import { releasedCommits } from "../released.ts";
import { buildPackages } from "../src/build.ts";
import { CommandError, pnpm, run } from "../src/run.ts";
import { packAll } from "../src/tarball.ts";
import { root } from "../src/workspace.ts";

/** The hash or the tag of the last release whose nodes must work beside the present code. */
export async function lastRelease(): Promise<string> {
  // A release is listed when it gets its version, and tagged when it is published. This test runs in between.
  const ownTag = `mosaik@${version}`;
  const isPublished = (await findCommit(ownTag)) !== undefined;
  const last = releasedCommits.findLast(
    ({ commit, covers }) => covers === "stored data and wire" && (isPublished || commit !== ownTag),
  );
  if (last === undefined) throw new Error("released.ts has no release that covers the wire");
  return last.commit;
}

/** The full hash of a commit; `undefined` where this clone does not have it. */
export function findCommit(commit: string): Promise<string | undefined> {
  return git("rev-parse", "--verify", "--quiet", `${commit}^{commit}`);
}

/** Output of git; `undefined` where it fails, because it does not know what is asked for. */
async function git(...args: readonly string[]): Promise<string | undefined> {
  try {
    return (await run("git", args)).trim();
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

/**
 * The sources of a commit in a new folder, with what they need to run.
 *
 * @param tools - Installs what they need to be built, too.
 */
export async function checkOut(
  commit: string,
  folder: string,
  { tools = false } = {},
): Promise<Release> {
  const archive = `${folder}.tar`;
  await mkdir(folder, { recursive: true });
  await run("git", ["archive", "--output", archive, commit]);
  await run("tar", ["-xf", archive, "-C", folder]);
  await rm(archive);
  const part = tools ? [] : ["--filter", "@mosaik/cli..."];
  await pnpm([...part, "install", "--frozen-lockfile", "--prefer-offline"], { cwd: folder });
  return { name: commit.slice(0, 7), folder: join(folder, "packages", "mosaik") };
}

/** Packages as they would be published from the sources in a folder: built, packed and installed into a new one. */
export async function packAndInstall(
  name: string,
  sources: string,
  folder: string,
): Promise<Release> {
  await mkdir(folder, { recursive: true });
  await buildPackages(sources);
  const tarballs = await packAll(folder, { cwd: sources });
  const ours = tarballs.map((one) => [one.name, `file:${one.file}`]);
  const dependencies = Object.fromEntries(ours);
  await writeFile(join(folder, "package.json"), JSON.stringify({ type: "module", dependencies }));
  await run("npm", ["install", "--no-audit", "--no-fund", "--prefer-offline"], { cwd: folder });
  return { name, folder, isPacked: true };
}

/** The file that runs the command `mosaik` of a release. */
export function commandLineOf({ folder, isPacked }: Release): string {
  if (folder === undefined) return join(root, "packages/cli/src/bin.ts");
  return join(folder, isPacked ? "node_modules/@mosaik/cli/dist/bin.js" : "../cli/src/bin.ts");
}
