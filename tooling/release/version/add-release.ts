// Adds the new version of `mosaik` to `released.ts`. `pnpm run version` runs this program last, in the root of the workspace.
import { readFile } from "node:fs/promises";
import { version } from "../../../packages/mosaik/src/version.ts";
import { releasedCommits } from "../released.ts";
import { describeRelease, listRelease } from "./released-list.ts";

// A commit cannot contain its own hash, so the release is named by the tag that publishing will give it.
const tag = `mosaik@${version}`;

// A release of only the command line or the adapters leaves `mosaik` at its version.
if (!releasedCommits.some(({ commit }) => commit === tag))
  await listRelease(await describeRelease(tag, (path) => readFile(path, "utf8")), "unpublished");
