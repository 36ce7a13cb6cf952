import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { version } from "../../../packages/mosaik/src/version.ts";
import { latestLevel } from "../../../packages/store/src/server/kinds.ts";
import { latestFormatVersion, type ReleasedCommit, releasedCommits } from "../released.ts";
import { root } from "../src/workspace.ts";
import { describeRelease, withList, withRelease } from "./released-list.ts";

const releaseOf = (commit: string): ReleasedCommit => ({
  commit,
  covers: "stored data and wire",
  level: 5,
  formatVersion: 3,
  recordingSha256: "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
});

test("a release is described by its own files", async () => {
  const files: Readonly<Record<string, string>> = {
    "packages/store/src/server/kinds.ts": "export const latestLevel = 5;",
    "packages/store/test/recorded-log/level-5.txt": "abc",
    "tooling/release/released.ts": "export const latestFormatVersion = 3;",
  };
  expect(await describeRelease("a", async (path) => files[path] ?? "")).toEqual(releaseOf("a"));
});

test("the files of the working tree describe a release", async () => {
  const read = async (path: string) => readFileSync(join(root, path), "utf8");
  expect(await describeRelease("a", read)).toMatchObject({
    level: latestLevel,
    formatVersion: latestFormatVersion,
  });
});

test("a release ends the cover of the wire for its predecessor only once it is published", () => {
  const coversOf = (releases: ReleasedCommit[]) =>
    releases.map(({ commit, covers }) => `${commit}: ${covers}`);
  const listed = withRelease([releaseOf("a"), releaseOf("b")], releaseOf("c"), "unpublished");
  expect(coversOf(listed)).toEqual([
    "a: stored data",
    "b: stored data and wire",
    "c: stored data and wire",
  ]);
  expect(coversOf(withRelease(listed, releaseOf("c"), "published"))).toEqual([
    "a: stored data",
    "b: stored data",
    "c: stored data and wire",
  ]);
});

test("a list survives its file", () => {
  const releases = withRelease(releasedCommits, releaseOf("mosaik@7.0.0"), "published");
  const source = readFileSync(new URL("../released.ts", import.meta.url), "utf8");
  const script = stripTypeScriptTypes(withList(source, releases)).replaceAll(/^export /gm, "");
  expect(runInNewContext(`${script}; releasedCommits`)).toEqual(releases);
});

test("the version of mosaik is the last one in the list of releases", () => {
  const tag = releasedCommits.findLast(({ commit }) => commit.startsWith("mosaik@"))?.commit;
  // A release that is named by its hash has had no version of its own.
  expect(tag ?? "mosaik@0.0.0", "Change versions only with `pnpm run version`").toBe(
    `mosaik@${version}`,
  );
});
