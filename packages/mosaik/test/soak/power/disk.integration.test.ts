import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { seededRandom } from "@mosaik/primitives";
import { describe, expect, onTestFinished, test } from "vitest";
import { buildUndoLibrary, Disk } from "./disk.ts";

/** Each of these files begins as 2,048 durable letters `a`, and is then changed as its name says. */
const program = `
  const fs = require("node:fs");
  const letters = (letter) => Buffer.alloc(2048, letter);
  const changes = {
    synced: (file) => { fs.writeSync(file, letters("b"), 0, 2048, 0); fs.fdatasyncSync(file); },
    through: (_, name) => fs.writeSync(fs.openSync(name, fs.constants.O_RDWR | fs.constants.O_DSYNC), letters("b")),
    written: (file) => fs.writevSync(file, [letters("b").subarray(1024), letters("b").subarray(1024)], 0),
    truncated: (file) => fs.ftruncateSync(file, 0),
    removed: (_, name) => fs.rmSync(name),
    renamed: (_, name) => fs.renameSync(name, name + ".new"),
  };
  const names = Object.keys(changes).flatMap((change) => Array.from({ length: 40 }, (_, at) => change + "-" + at));
  for (const name of names) fs.writeFileSync(name, letters("a"), { flush: true });
  fs.fsyncSync(fs.openSync("."));
  for (const name of names) changes[name.split("-")[0]](fs.openSync(name, "r+"), name);
`;

describe.runIf(process.platform === "linux")("a disk that loses power", () => {
  function createDisk() {
    const folder = mkdtempSync(join(tmpdir(), "mosaik-power-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const cwd = join(folder, "disk");
    const disk = new Disk(cwd, buildUndoLibrary(folder));
    const run = () => spawnSync(process.execPath, ["-e", program], { cwd, env: disk.env });
    return { disk, cwd, run };
  }

  test("keeps what was synced, and loses or tears some of the rest", () => {
    const { disk, cwd, run } = createDisk();
    expect(run().status).toBe(0);
    disk.losePower(seededRandom(1));

    const lettersOf = (name: string): string =>
      existsSync(join(cwd, name))
        ? [...new Set(readFileSync(join(cwd, name), "latin1"))].sort().join("")
        : "absent";
    const fatesOf = (change: string, show = lettersOf): string[] =>
      [...new Set(Array.from({ length: 40 }, (_, at) => show(`${change}-${at}`)))].sort();
    expect(fatesOf("synced")).toEqual(["b"]);
    expect(fatesOf("through")).toEqual(["b"]);
    expect(fatesOf("written")).toEqual(expect.arrayContaining(["a", "ab"]));
    expect(fatesOf("truncated")).toEqual(["", "a"]);
    expect(fatesOf("removed")).toEqual(["a", "absent"]);
    const bothNames = (name: string) => `${lettersOf(name)}, ${lettersOf(`${name}.new`)}`;
    expect(fatesOf("renamed", bothNames)).toEqual(["a, absent", "absent, a"]);
  });

  test("can lose everything that was not synced", () => {
    const { disk, cwd, run } = createDisk();
    expect(run().status).toBe(0);
    disk.loseAllUnsynced();
    const names = readdirSync(cwd).filter((name) => !name.endsWith(".new"));
    expect(names).toHaveLength(6 * 40);
    for (const name of names) {
      const letter = /^(synced|through)/.test(name) ? "b" : "a";
      expect(readFileSync(join(cwd, name), "latin1"), name).toBe(letter.repeat(2_048));
    }
  });

  test("can end its process in the middle of a sync", () => {
    const { disk, run } = createDisk();
    disk.dieInSyncOf("through-*");
    expect(run().signal).toBe("SIGKILL");
  });
});
