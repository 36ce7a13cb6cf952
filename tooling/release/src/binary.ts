// Follows the recipe for one binary on the page on deployment, and checks the result.
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { globSync, readFileSync, statSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { freePort } from "@mosaik/testing/internal/processes";
import { createNode, defineMap, defineQueue } from "mosaik";
import { expect, onTestFinished } from "vitest";
import { z } from "zod";
import { root } from "./workspace.ts";

const Notes = defineMap("notes", { schema: z.string() });
const Reports = defineQueue("reports", { schema: z.string(), result: z.string() });

/** The notes have 48 MiB in all, which is several times the cache of the disk engine. */
const noteCount = 768;
const noteBytes = 64 * 2 ** 10;

/** Saves the files of the recipe in a project, and returns the command that compiles them. */
export async function saveRecipe(project: string): Promise<string> {
  const page = await readFile(join(root, "docs/operations/deployment.md"), "utf8");
  const section = page.split(/^## /m).find((text) => text.startsWith("Ship one binary")) ?? "";
  const blocks = Array.from(section.matchAll(/^```\w+\n(.*?)^```$/gms), ([, code]) => code);
  expect(blocks).toHaveLength(3);
  const [program = "", handler = "", command = ""] = blocks;
  await writeFile(join(project, "shop.ts"), program);
  await writeFile(join(project, "render.ts"), handler);
  return command.replaceAll(/\\\n */g, "").trim();
}

/** Runs the binary as a data node in its folder, and checks that it keeps its data and runs jobs across a kill. */
export async function checkBinary(binary: string): Promise<void> {
  const home = dirname(binary);
  const seed = `127.0.0.1:${await freePort()}`;
  const secret = randomBytes(32).toString("hex");
  function start(): ChildProcess {
    // Nothing is inherited, so there is no `PATH` or `NODE_PATH` that leads to Node.js or to our packages.
    const env = {
      HOME: home,
      MOSAIK_DIR: "data",
      MOSAIK_FOUNDERS: "1",
      MOSAIK_LISTEN: seed,
      MOSAIK_MDNS: "false",
      MOSAIK_SECRET: secret,
    };
    const child = spawn(binary, { cwd: home, env, stdio: ["ignore", "inherit", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    return child;
  }

  const first = start();
  await using client = await createNode({ network: "shop", secret, seeds: [seed] });
  const notes = await client.open(Notes);
  const reports = await client.open(Reports);
  async function checkJob(month: string): Promise<void> {
    await reports.add(month, { id: month });
    await expect.poll(() => reports.get(month)).toMatchObject({ result: `sales in ${month}` });
  }

  await checkJob("May");
  const texts = Array.from({ length: noteCount }, () => randomBytes(noteBytes / 2).toString("hex"));
  for (const [index, text] of texts.entries()) await notes.set(`note-${index}`, text);
  // Only the thread of the disk engine writes to the database. The latest notes may still be in the log alone.
  await expect.poll(() => databaseBytes(home)).toBeGreaterThan((noteCount * noteBytes) / 4);
  first.kill("SIGKILL");
  await once(first, "exit");

  const second = start();
  for (const [index, text] of texts.entries()) expect(await notes.get(`note-${index}`)).toBe(text);
  await checkJob("June");
  await client.close();
  second.kill("SIGTERM");
  expect(await once(second, "exit")).toEqual([0, null]);
}

function databaseBytes(home: string): number {
  return globSync(join(home, "data/**/*"))
    .filter((file) => statSync(file).isFile() && readFileSync(file, "latin1").startsWith("SQLite"))
    .reduce((bytes, file) => bytes + statSync(file).size, 0);
}
