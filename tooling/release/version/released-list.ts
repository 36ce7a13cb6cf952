import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { type ReleasedCommit, releasedCommits } from "../released.ts";

/** Reads a file of a release, by its path from the root of the repository. */
export type ReadFile = (path: string) => Promise<string>;

/** Describes a release by what its own files say, because the working tree may have moved on. */
export async function describeRelease(commit: string, read: ReadFile): Promise<ReleasedCommit> {
  const lastNumber = async (path: string, pattern: RegExp): Promise<number> => {
    const match = [...(await read(path)).matchAll(pattern)].at(-1);
    if (match === undefined) throw new Error(`${path} of ${commit} has no line like ${pattern}`);
    return Number(match[1]);
  };
  const level = await lastNumber("packages/store/src/server/kinds.ts", /latestLevel = (\d+);/g);
  const recording = await read(`packages/store/test/recorded-log/level-${level}.txt`);
  return {
    commit,
    covers: "stored data and wire",
    level,
    formatVersion: await lastNumber("tooling/release/released.ts", /latestFormatVersion = (\d+);/g),
    recordingSha256: createHash("sha256").update(recording).digest("hex"),
  };
}

/**
 * Returns a list that ends with `release`, and in which the earlier releases cover only stored data.
 *
 * @param state - While a release is "unpublished", its predecessor still covers the wire, because the packages that are
 * about to be published must work beside it.
 */
export function withRelease(
  releases: readonly ReleasedCommit[],
  release: ReleasedCommit,
  state: "published" | "unpublished",
): ReleasedCommit[] {
  const earlier = releases.filter(({ commit }) => commit !== release.commit);
  const kept = state === "unpublished" ? earlier.at(-1) : undefined;
  return [
    ...earlier.map((one) => (one === kept ? one : { ...one, covers: "stored data" as const })),
    release,
  ];
}

/** Returns the source of `released.ts` with another list. */
export function withList(source: string, releases: readonly ReleasedCommit[]): string {
  const list = /(?<=^export const releasedCommits\b[^\n]*\n).*?^(?=\];)/ms;
  if (!list.test(source)) throw new Error("released.ts has no list named releasedCommits");
  const entries = releases.map((release) => {
    const fields = Object.entries(release).map(
      ([name, value]) => `    ${name}: ${JSON.stringify(value)},\n`,
    );
    return `  {\n${fields.join("")}  },\n`;
  });
  return source.replace(list, () => entries.join(""));
}

/** Makes a release the last one in `released.ts`, as {@link withRelease} describes. */
export async function listRelease(
  release: ReleasedCommit,
  state: "published" | "unpublished",
): Promise<void> {
  const file = new URL("../released.ts", import.meta.url);
  const releases = withRelease(releasedCommits, release, state);
  await writeFile(file, withList(await readFile(file, "utf8"), releases));
}
