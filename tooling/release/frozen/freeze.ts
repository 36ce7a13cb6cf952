import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp, glob, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { homedir, hostname, tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "../src/workspace.ts";
import { checkOut, findCommit } from "../upgrade/releases.ts";
import { archiveOf, packSet } from "./archive.ts";
import type { Origin } from "./set.ts";

/** The killed folder begins as a copy of the closed folder, so their order matters. */
const pieces = ["closed", "killed", "three", "credentials"];

/** Copies this folder into a checkout, where it imports the packages of that checkout. Returns the copy. */
async function installWriter(checkout: string): Promise<string> {
  const copy = join(checkout, relative(root, import.meta.dirname));
  await rm(copy, { recursive: true, force: true });
  await cp(import.meta.dirname, copy, { recursive: true });
  const ours = (name: string): string => join(import.meta.dirname, "..", "node_modules", name);
  const packages = {
    mosaik: join(checkout, "packages", "mosaik"),
    "@mosaik/adapters": join(checkout, "packages", "adapters"),
    "@mosaik/groups": join(checkout, "packages", "groups"),
    "@electric-sql/pglite": ours("@electric-sql/pglite"),
    zod: ours("zod"),
  };
  for (const [name, target] of Object.entries(packages)) {
    const link = join(copy, "node_modules", name);
    await mkdir(dirname(link), { recursive: true });
    await symlink(target, link);
  }
  return copy;
}

async function writePiece(writer: string, piece: string, set: string): Promise<void> {
  const anonymous = pathToFileURL(join(writer, "writer", "anonymous.ts"));
  const child = spawn(
    process.execPath,
    ["--conditions=mosaik-source", join(writer, "writer", "main.ts"), piece, set],
    { stdio: "inherit", env: { ...process.env, NODE_OPTIONS: `--import=${anonymous}` } },
  );
  const [, signal] = await once(child, "exit");
  // The writer kills itself when it has finished.
  if (signal !== "SIGKILL" || !existsSync(join(set, `${piece}.json`)))
    throw new Error(`the piece "${piece}" could not be written, so no set was stored`);
}

/** @throws if a file of the set has a path or the name of this machine. */
async function checkAnonymous(set: string, scratch: string): Promise<void> {
  // Random bytes and ids may contain a short name of a host, so the name counts only between punctuation.
  const host = new RegExp(`[ "@/]${hostname().replaceAll(".", "\\.")}(?:$|[ "@/:])`);
  for await (const entry of glob("**", { cwd: set, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = join(entry.parentPath, entry.name);
    const text = await readFile(file, "latin1");
    const found = [scratch, root, homedir()].find((path) => text.includes(path)) ?? host.exec(text);
    if (found !== null)
      throw new Error(`${relative(set, file)} contains "${found}", so no set was stored`);
  }
}

/** Writes the frozen set of a version of the formats, with the code of a commit. */
export async function freeze(version: number, name: string): Promise<void> {
  const archive = archiveOf(version);
  if (existsSync(archive))
    throw new Error(`version ${version} has a set already, and a set is never written again`);
  const commit = await findCommit(name);
  if (commit === undefined) throw new Error(`this clone has no commit "${name}"`);

  const scratch = await mkdtemp(join(tmpdir(), "mosaik-freeze-"));
  try {
    const [checkout, set] = [join(scratch, "checkout"), join(scratch, "set")];
    await checkOut(commit, checkout, { tools: true });
    const writer = await installWriter(checkout);
    await mkdir(set);
    for (const piece of pieces) {
      console.log(`writing the piece "${piece}" with ${commit}`);
      await writePiece(writer, piece, set);
    }
    const origin: Origin = { commit, writtenAt: new Date().toISOString() };
    await writeFile(join(set, "origin.json"), JSON.stringify(origin));
    await checkAnonymous(set, scratch);
    await packSet(version, set);
    console.log(`wrote ${relative(root, archive)}`);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
