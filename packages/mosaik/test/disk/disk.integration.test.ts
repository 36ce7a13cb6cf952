import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { afterEach, beforeEach, describe, expect, inject, onTestFinished, test } from "vitest";
import { recordingLogger } from "../../../store/test/jobs/setup.ts";
import { createNode, type Logger, type Node, silentLogger } from "../../src/index.ts";
import { lonely, Slots } from "./steps.ts";

const timeout = 300_000;
const source = "--conditions=mosaik-source";

let folder = "";
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-disk-"));
});
afterEach(() => rm(folder, { recursive: true }));

test("a data node that is killed again and again has every acknowledged write, and no half of one", {
  timeout,
}, async () => {
  const random = seededRandom(3);
  let acknowledged = 0;
  const lives = Math.min(8, 2 * inject("casesMax"));
  for (let life = 1; life <= lives; life++) {
    const child = spawn(process.execPath, [source, join(import.meta.dirname, "writer.ts"), folder]);
    onTestFinished(() => void child.kill("SIGKILL"));
    const ended = once(child, "close");
    let errors = "";
    child.stderr.on("data", (text) => (errors += text));
    const stepsToLive = randomInteger(random, 20, 70);
    const steps: number[] = [];
    for await (const line of createInterface(child.stdout)) {
      if (steps.push(Number(line)) === stepsToLive) child.kill("SIGKILL");
    }
    expect([await ended, errors]).toEqual([[null, "SIGKILL"], ""]);
    expect([acknowledged, acknowledged + 1]).toContain(steps[0]);
    acknowledged = steps.at(-1) ?? 0;
  }
  expect(globSync("groups/*/state-1", { cwd: folder })).toHaveLength(1);
});

describe("the memory of a data node", { timeout }, () => {
  async function overwrite(keys: number, writes: number, valueBytes: number) {
    const program = join(import.meta.dirname, "overwriter.ts");
    const flags = [source, "--expose-gc"];
    const args = [...flags, program, folder, ...[keys, writes, valueBytes].map(String)];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    return JSON.parse(stdout) as { size: number; first: number; megabytes: number[] };
  }

  test("does not grow with the writes to one key", async () => {
    const { size, first, megabytes } = await overwrite(1, 2_000, 100_000);
    expect([size, first]).toEqual([1, 2_000 % 256]);
    expect(Math.max(...megabytes)).toBeLessThan(120);
  });

  test("does not grow with the data", async () => {
    const { size, first, megabytes } = await overwrite(2_000, 2_000, 100_000);
    expect([size, first]).toEqual([2_000, 1]);
    expect(Math.max(...megabytes)).toBeLessThan(120);
  });
});

describe("a data node with a damaged database", { timeout }, () => {
  const value = seededRandom(1).bytes(200);
  const damages: Record<string, (file: string) => void> = {
    "a changed value": (file) => {
      const content = readFileSync(file);
      writeFileSync(file, content.fill(0, content.indexOf(value), content.indexOf(value) + 8));
    },
    "an empty file": (file) => writeFileSync(file, ""),
    "no file": (file) => rmSync(file),
  };

  function start(name: string, seed: Node | undefined, log: Logger = silentLogger): Promise<Node> {
    const seeds = seed?.addresses ?? [];
    return createNode({ ...lonely, dir: join(folder, name), founders: 3, seeds, log });
  }

  /** Closes a data node, and damages its database. */
  async function harm(node: Node, name: string, damage: (file: string) => void): Promise<void> {
    const groups = join(folder, name, "groups");
    const id = node.dataNode?.group.id;
    await node.close();
    const files = globSync(`${id}/state-*`, { cwd: groups });
    expect(files).toHaveLength(1);
    damage(join(groups, `${files[0]}`));
  }

  test("sets it aside and fetches the data from the others, while reads go on", async () => {
    await using first = await start("first", undefined);
    await using second = await start("second", first);
    let third = await start("third", first);
    const slots = await second.open(Slots);
    // The block of the value lies between others, so that only a request for it reads it.
    await slots.setMany(Array.from({ length: 200 }, (_, key) => [key, new Uint8Array(100)]));
    await slots.set(100, value);
    const statusOf = (node: Node) => node.dataNode?.group.status.value;
    const written = Math.max(...[first, second, third].map((node) => statusOf(node)?.applied ?? 0));
    const isSettled = (node: Node) =>
      node.dataNode?.settled && (statusOf(node)?.applied ?? 0) >= written;
    const settled = () =>
      expect.poll(() => [first, second, third].every(isSettled), { timeout }).toBe(true);
    // Each damaged folder takes the place of the one before it, so the inode tells them apart.
    const setAside = () =>
      globSync("third/groups/*.damaged", { cwd: folder })
        .map((path) => statSync(join(folder, path), { throwIfNoEntry: false })?.ino)
        .at(0);
    for (const [how, damage] of Object.entries(damages)) {
      await settled();
      const former = setAside();
      await harm(third, "third", damage);
      const { log, lines } = recordingLogger();
      third = await start("third", first, log);
      await settled();
      do {
        // Reads go to the leader. The transfer fails if the damage is found first.
        first.dataNode?.group.transferLeadership(third.peer).catch(() => {});
        expect(new Uint8Array((await slots.get(100)) ?? []), how).toEqual(value);
      } while ((setAside() ?? former) === former);
      await settled();
      expect(JSON.stringify(lines), how).toContain("damaged");
    }
    await third.close();
  });
});
