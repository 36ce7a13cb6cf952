// Adds the new version of `mosaik` to `released.ts`. `pnpm run version` runs this program last, in the root of the workspace.
import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { version } from "../../../packages/mosaik/src/version.ts";
import { latestLevel } from "../../../packages/store/src/server/kinds.ts";
import { recordingFile } from "../../../packages/store/test/recorded-log/recording.ts";
import { latestFormatVersion, releasedCommits } from "../released.ts";
import { withRelease } from "./released-list.ts";

// A commit cannot contain its own hash, so the release is named by the tag that publishing will give it.
const commit = `mosaik@${version}`;

// A release of only the command line or the adapters leaves `mosaik` at its version.
if (!releasedCommits.some((released) => released.commit === commit)) {
  const recording = await readFile(recordingFile(latestLevel));
  const file = new URL("../released.ts", import.meta.url);
  const source = withRelease(await readFile(file, "utf8"), {
    commit,
    covers: "stored data and wire",
    level: latestLevel,
    formatVersion: latestFormatVersion,
    recordingSha256: createHash("sha256").update(recording).digest("hex"),
  });
  await writeFile(file, source);
}
