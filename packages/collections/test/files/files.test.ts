import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, inject, it } from "vitest";
import { type Shop, valueAt, withShop } from "./shop.ts";

function expectAll(shop: Shop, to: number): void {
  const all = Array.from({ length: to }, (_, at) => [at + 1, valueAt(at + 1)]);
  for (const writer of shop.writers) expect([...writer]).toEqual(all);
}

/** How many writers there are, and which of them are killed: a minority, all, others. */
const deaths: readonly (readonly [number, readonly number[]])[] = [
  [3, [2]],
  [3, [0, 1, 2]],
  [3, [0, 1]],
  [2, [0]],
  [2, [0, 1]],
];

it.each(deaths.slice(0, inject("casesMax")))(
  "no acknowledged write is lost if of %i writers %j are killed and restarted",
  (count, which) =>
    withShop(count, async (shop) => {
      await shop.start(...shop.all);
      await shop.fill(1, 60);
      await shop.kill(...which);
      if (which.length * 2 < count) await shop.fill(61, 70); // a majority is left
      await shop.start(...which);
      const from = which.length * 2 < count ? 71 : 61;
      const version = await shop.fill(from, 80);
      await Promise.all(shop.writers.map(({ when }) => when.reaches(version)));
      expectAll(shop, 80);
      expect(new Set(shop.writers.map(({ hash }) => hash)).size).toBe(1);
    }),
);

it("a damaged snapshot is archived, and the writer gets the data from the others", () =>
  withShop(3, async (shop) => {
    await shop.start(...shop.all);
    const group = shop.writer(0).group;
    await shop.fill(1, 60);
    await shop.kill(0);
    const directory = join(shop.path(0), group);
    const names = (await readdir(directory)).filter((name) => name.startsWith("snapshot"));
    expect(names.length).toBeGreaterThan(0);
    for (const name of names) {
      const bytes = await readFile(join(directory, name));
      const middle = bytes.byteLength >> 1;
      bytes[middle] = (bytes[middle] ?? 0) ^ 1;
      await writeFile(join(directory, name), bytes);
    }
    await shop.start(0);
    const version = await shop.fill(61, 80);
    await Promise.all(shop.writers.map(({ when }) => when.reaches(version)));
    expectAll(shop, 80);
    const archived = (await readdir(shop.path(0))).filter((name) => name.startsWith(`${group}.`));
    expect(archived).toHaveLength(1);
  }));

it("a full disk is reported, and all acknowledged writes are there when it has space again", async () => {
  const directory = await mkdtemp(join(tmpdir(), "mosaik-full-"));
  try {
    const full = await write(directory, 300);
    expect(full.code).toBe("STORAGE_FAILED");
    expect(full.acknowledged.length).toBeGreaterThan(50);
    const after = await write(directory, undefined);
    expect(after.code).toBeUndefined();
    expect(after.isWhole).toBe(true);
    expect(full.acknowledged.filter((key) => !after.found.includes(key))).toEqual([]);
    expect(after.acknowledged.length).toBe(100);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});

interface Told {
  readonly found: readonly number[];
  readonly isWhole: boolean;
  readonly acknowledged: readonly number[];
  readonly code?: string;
}

/** Starts a process that writes until it fails. `kibibytes`: a limit for the size of files, like a full disk. */
async function write(directory: string, kibibytes: number | undefined): Promise<Told> {
  const program = fileURLToPath(new URL("./writer-program.ts", import.meta.url));
  const node = [process.execPath, "--conditions=mosaik-source", program, directory];
  const limit = kibibytes === undefined ? "unlimited" : `${kibibytes * 2}`;
  const child = spawn("/bin/sh", ["-c", 'ulimit -f "$0" && exec "$@"', limit, ...node], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let text = "";
  child.stdout.on("data", (part) => {
    text += String(part);
  });
  await once(child, "close");
  return JSON.parse(text) as Told;
}
