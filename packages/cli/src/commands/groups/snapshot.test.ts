import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { saveFile } from "./snapshot.ts";

async function setUp(replaces: boolean) {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-save-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "backup");
  // A quiet command uses nothing else of these two.
  const environment = { stderr: {} } as Environment;
  const options = { quiet: true } as InspectFlags;
  const session = { deadline: new AbortController().signal };
  /** Saves the text twice, and calls `midway` in between. */
  const save = (text: string, midway?: () => Promise<unknown>) => {
    async function* chunks() {
      yield Buffer.from(text);
      await midway?.();
      yield Buffer.from(text);
    }
    return saveFile(environment, options, file, chunks(), session, replaces);
  };
  return { folder, file, save };
}

test("of two overlapping saves to one file, the first to finish stays intact", async () => {
  const { folder, file, save } = await setUp(false);
  const error = await save("slow", () => save("fast")).catch((error) => error);
  expect(await readFile(file, "utf8")).toBe("fastfast");
  expect(error).toMatchObject({ code: "FILE_ERROR" });
  expect(await readdir(folder)).toEqual(["backup"]);
});

test("a failure of the file system during a save is a file error", async () => {
  const { file, save } = await setUp(true);
  await expect(save("text", () => mkdir(file))).rejects.toMatchObject({ code: "FILE_ERROR" });
});
