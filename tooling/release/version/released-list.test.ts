import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { version } from "../../../packages/mosaik/src/version.ts";
import { type ReleasedCommit, releasedCommits } from "../released.ts";
import { withRelease } from "./released-list.ts";

test("a release is added after all others", () => {
  const release: ReleasedCommit = {
    commit: "mosaik@7.0.0",
    covers: "stored data and wire",
    level: 5,
    formatVersion: 3,
    recordingSha256: "0a1b",
  };
  const source = withRelease(
    readFileSync(new URL("../released.ts", import.meta.url), "utf8"),
    release,
  );
  const script = stripTypeScriptTypes(source).replaceAll(/^export /gm, "");
  expect(runInNewContext(`${script}; releasedCommits`)).toEqual([...releasedCommits, release]);
});

test("the version of mosaik is the last one in the list of releases", () => {
  const tag = releasedCommits.findLast(({ commit }) => commit.startsWith("mosaik@"))?.commit;
  // A release that is named by its hash has had no version of its own.
  expect(tag ?? "mosaik@0.0.0", "Change versions only with `pnpm run version`").toBe(
    `mosaik@${version}`,
  );
});
