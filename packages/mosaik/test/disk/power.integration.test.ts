// A killed process leaves its writes in the page cache, so only a power failure shows whether they were synced.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type Patch, withSources } from "@mosaik/simulator/plant";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createNode, silentLogger } from "../../src/index.ts";
import { buildUndoLibrary, Disk } from "../soak/power/disk.ts";
import { entriesOf, lonely, Slots } from "./steps.ts";
import { syncedWrites } from "./synced-writes.ts";
import { Pages, pageKeys, startThree } from "./three-nodes.ts";

describe.runIf(process.platform === "linux")("a power failure", () => {
  let folder = "";
  let library = "";
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "mosaik-power-"));
    library = buildUndoLibrary(folder);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  /** Runs a program on a new disk until it kills itself, and then discards all writes that it has not synced. */
  async function losePowerAfter(program: string, argument: readonly Patch[] | string = []) {
    const dir = join(mkdtempSync(join(folder, "run-")), "disk");
    const disk = new Disk(dir, library);
    const child = spawn(
      process.execPath,
      [
        "--conditions=mosaik-source",
        join(import.meta.dirname, program),
        dir,
        JSON.stringify(argument),
      ],
      { env: { ...withSources(), ...disk.env }, timeout: 170_000 },
    );
    const [stdout, stderr] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    expect(child.signalCode, stderr).toBe("SIGKILL");
    disk.loseAllUnsynced();
    return { dir, stdout };
  }

  test("loses no write that a data node has acknowledged, before or after its checkpoint", async () => {
    const { dir, stdout } = await losePowerAfter("checkpoint-writer.ts");
    expect(Number(stdout)).toBeGreaterThan(2);
    expect(await lostKeys(dir, Number(stdout))).toEqual([]);
  });

  // These run together, because each waits for a read to time out.
  test.concurrent.each<[string, Patch]>([
    ["the journal", { from: "? constants.O_DSYNC :", to: "? constants.O_RDWR :" }],
    ["SQLite", { from: "synchronous = FULL", to: "synchronous = OFF" }],
  ])("destroys the data of a data node that does not sync %s", async (_, patch) => {
    const { dir, stdout } = await losePowerAfter("checkpoint-writer.ts", [patch]);
    // The data node knows that it had data, so it refuses to serve an empty key space.
    await expect(lostKeys(dir, Number(stdout))).rejects.toMatchObject({ code: "NO_QUORUM" });
  });

  test.each([
    { moment: "before a restore is synced", pattern: "state-2*", kept: "old" },
    { moment: "right after a restore", pattern: "", kept: "new" },
    { moment: "while a restore is copied", pattern: "snapshot-*", kept: "new" },
  ])("$moment leaves three data nodes with all the $kept data", async ({ pattern, kept }) => {
    const { dir } = await losePowerAfter("restorer.ts", pattern);
    await using stack = new AsyncDisposableStack();
    const nodes = (await startThree(dir)).map((node) => stack.use(node));
    for (const node of nodes) {
      const pages = await node.open(Pages);
      for (const key of pageKeys) expect((await pages.get(key))?.trimEnd(), key).toBe(kept);
    }
  });

  describe("right after the write keeps", () => {
    let dir = "";
    beforeAll(async () => {
      dir = (await losePowerAfter("synced-writer.ts")).dir;
    });

    test.each(Object.entries(syncedWrites))("%s", async (name, { read, expected }) => {
      expect(await read(join(dir, name))).toEqual(expected);
    });
  });
});

/** Starts a data node in a folder, and returns the keys that lack the value which they had after a step. */
async function lostKeys(dir: string, lastStep: number): Promise<number[]> {
  const missing = new Map(Array.from({ length: lastStep }, (_, at) => entriesOf(at + 1)).flat());
  await using node = await createNode({ ...lonely, dir, log: silentLogger });
  for await (const [key, value] of (await node.open(Slots)).entries()) {
    const written = missing.get(key);
    if (written !== undefined && Buffer.compare(written, value) === 0) missing.delete(key);
  }
  return [...missing.keys()];
}
