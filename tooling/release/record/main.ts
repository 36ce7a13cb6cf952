// Records a commit as released, so that later code must stay compatible with it. `../README.md` says what that means.
//
//   pnpm record-release COMMIT
//
// Every step takes its facts from that commit, and can be repeated.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { archiveOf } from "../frozen/archive.ts";
import { freeze } from "../frozen/freeze.ts";
import { parseLines } from "../layouts/lines.ts";
import { releaseLayouts } from "../layouts/release.ts";
import { releasedCommits } from "../released.ts";
import { run } from "../src/run.ts";
import { root } from "../src/workspace.ts";
import { findCommit } from "../upgrade/releases.ts";
import { describeRelease, listRelease } from "../version/released-list.ts";

function refuse(message: string): never {
  console.error(`${message}\nNothing was recorded.`);
  process.exit(2);
}

/** True if `later` is `earlier`, or descends from it. */
async function contains(later: string, earlier: string): Promise<boolean> {
  return (await run("git", ["rev-list", "--max-count=1", earlier, `^${later}`])) === "";
}

const [name, ...rest] = process.argv.slice(2);
if (name === undefined || rest.length > 0) refuse("usage: pnpm record-release COMMIT");
const commit = (await findCommit(name)) ?? refuse(`This clone has no commit "${name}".`);
const last = releasedCommits.at(-1)?.commit ?? refuse("released.ts lists no release.");
const lastCommit =
  (await findCommit(last)) ??
  refuse(`This clone lacks the last release, ${last}. Publish it, or fetch the history and tags.`);
if (!(await contains(commit, lastCommit)))
  refuse(`${name} does not descend from the last release, ${last}.`);
if (!(await contains("HEAD", commit))) refuse(`${name} is not in the history of HEAD.`);

const read = (path: string): Promise<string> => run("git", ["show", `${commit}:${path}`]);
// `pnpm run version` has listed a published release under its tag.
const release = await describeRelease(commit === lastCommit ? last : commit, read);
releaseLayouts(
  parseLines(await read("tooling/release/layouts/report.txt")),
  await read("tooling/release/layouts/gates.ts"),
);
await listRelease(release, "published");
console.log(`recorded ${release.commit}: level ${release.level}, format ${release.formatVersion}`);
if (!existsSync(archiveOf(release.formatVersion))) await freeze(release.formatVersion, commit);

// The first changeset stays until the packages are published, because it gives them their first version.
const unfolded = (await run("git", ["ls-tree", "--name-only", commit, ".changeset/"]))
  .split("\n")
  .filter((path) => /(?<!\/first-release)\.md$/.test(path) && existsSync(join(root, path)));
if (unfolded.length > 0) {
  console.log(
    `\nFold these changesets into CHANGELOG.md, under the heading ${commit.slice(0, 9)}, and delete them:`,
  );
  for (const path of unfolded) console.log(`  ${path}`);
}
console.log(
  "\nRun `pnpm check`, which lists the fallbacks that can now go, and commit the result.",
);
