import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { findSnapshots, joinSnapshots } from "./backup-file.ts";

async function* snapshot(text: string): AsyncGenerator<Uint8Array, void> {
  yield Buffer.from(text);
}

it("a backup in a later format is refused and left as it is, not taken for damaged", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-backup-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const path = join(folder, "backup");
  await writeFile(path, joinSnapshots([snapshot("first"), snapshot("second")]));
  expect(await findSnapshots(path)).toHaveLength(2);

  const later = (await readFile(path, "latin1")).replace("mosaik/backup/1", "mosaik/backup/2");
  await writeFile(path, later, "latin1");
  await expect(findSnapshots(path)).rejects.toMatchObject({
    code: "INCOMPATIBLE",
    message:
      "the backup has format 2, and this release reads format 1: install the release that wrote it",
  });
  expect(await readFile(path, "latin1")).toBe(later);
});
