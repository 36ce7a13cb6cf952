// Follows “An entry that ends the data nodes” in docs/operations/troubleshooting.md, with three data nodes in
// processes of their own.

import { type ChildProcess, execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, defineMap, type Node } from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { asAuthority, invoke } from "./invoke.ts";

const Notes = defineMap("notes", { schema: z.string() });
const folder = mkdtempSync(join(tmpdir(), "mosaik-fatal-"));
const bundled = mkdtempSync(join(tmpdir(), "mosaik-fatal-program-"));
const network = "fragile";
const names = ["one", "two", "three"];
const patience = { timeout: 240_000, interval: 2_000 };
const running = new Map<string, ChildProcess>();
const logs = new Map<string, string>();
let isSupervised = true;
let deaths = 0;
let client: Node;

function start(name: string): void {
  const args = [network, client.addresses[0] ?? "", join(folder, name)];
  const child = fork(join(bundled, "fragile-data-node.mjs"), args, { execArgv: [], silent: true });
  running.set(name, child);
  logs.set(name, "");
  child.stderr?.on("data", (text) => logs.set(name, `${logs.get(name)}${text}`));
  child.on("exit", () => {
    if (!running.delete(name)) return;
    deaths++;
    if (isSupervised) start(name);
  });
}

async function kill(name: string): Promise<void> {
  const child = running.get(name);
  running.delete(name);
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

function mosaik(...args: string[]) {
  const joining = ["--network", network, "--seed", client.addresses[0] ?? "", "--timeout", "1m"];
  return invoke([...args, ...joining, ...asAuthority], { cwd: folder });
}

/** Waits until `mosaik data status` shows at least this many data nodes in a state, and reaches all three. */
function whenState(wanted: string, count: number): Promise<void> {
  return vi.waitFor(async () => {
    const { out } = await mosaik("data", "status", "--json");
    const rows: { state: string; entries?: number }[] = JSON.parse(out).dataNodes;
    expect(
      rows.filter(({ entries }) => entries !== undefined),
      out,
    ).toHaveLength(3);
    expect(rows.filter(({ state }) => state === wanted).length, out).toBeGreaterThanOrEqual(count);
  }, patience);
}

beforeAll(async () => {
  // The data nodes start many times, and need classes that the bundled packages do not export.
  const bundler = join(import.meta.dirname, "../../../tooling/scripts/processes/bundle.ts");
  const program = join(import.meta.dirname, "fragile-data-node.ts");
  execFileSync(process.execPath, [bundler, bundled, program]);
  client = await createNode({ network, listen: ["127.0.0.1:0"] });
  names.forEach(start);
  await whenState("ready", 3);
}, patience.timeout);

afterAll(async () => {
  await client.close();
  await Promise.all(names.map(kill));
  for (const path of [folder, bundled]) rmSync(path, { recursive: true });
});

test("an operator gets back to the state before an entry that ends the data nodes", async () => {
  const notes = await client.open(Notes);
  await expect(notes.set("a", "planted-throw")).rejects.toMatchObject({ code: "REJECTED" });
  await notes.set("a", "kept");
  expect(deaths).toBe(0);
  const before = await client.lock("report");
  await before.release();

  const fatal = notes.set("a", "planted-exit").catch((error: unknown) => error);
  await whenState("halted", 2);
  // A data node that has just restarted may not know the name yet.
  const author = `(${client.nameOf(client.peer)} \\(${client.peer.slice(0, 8)}\\)|${client.peer})`;
  const named = new RegExp(`entry \\d+ of the log, which peer ${author} wrote`);
  await expect(notes.get("a")).rejects.toThrow(named);
  expect((await mosaik("status", "--json")).out).toContain(
    "discard the entry: mosaik data recover",
  );
  const halted = names.find((name) => named.test(logs.get(name) ?? "")) ?? "";
  expect(halted).not.toBe("");

  const backUp = ["data", "backup", "stopped.backup", "--from-dir"];
  expect((await mosaik(...backUp, halted)).err).toContain("STORAGE_LOCKED");
  expect((await mosaik(...backUp, "mistyped")).err).toContain("NOT_FOUND");
  expect(readdirSync(folder).sort()).toEqual(names.toSorted());
  await kill(halted);
  expect(await mosaik(...backUp, halted)).toMatchObject({
    exitCode: 0,
    err: expect.stringMatching(named),
  });
  start(halted);
  await whenState("halted", 2);

  const plan = await mosaik("data", "recover");
  expect(plan).toMatchObject({
    exitCode: 2,
    err: expect.stringMatching(/entries \d+ to \d+ will be discarded/),
  });
  deaths = 0;
  const { exitCode, err } = await mosaik("data", "recover", "--yes");
  expect(exitCode, err).toBe(0);
  await whenState("ready", 3);
  expect(await fatal).toMatchObject({ code: "UNKNOWN_OUTCOME" });
  expect(await notes.get("a")).toBe("kept");
  const after = await client.lock("report");
  await after.release();
  expect(after.token).toBeGreaterThan(before.token);

  await notes.set("a", "changed");
  expect(await mosaik("data", "restore", "stopped.backup", "--yes")).toMatchObject({ exitCode: 0 });
  await whenState("ready", 3);
  expect(await notes.get("a")).toBe("kept");
  expect(deaths).toBe(0);
}, 600_000);

test("a recovery that ends the last data node reports no success", async () => {
  await vi.waitUntil(
    async () => (await mosaik("data", "status", "--check")).exitCode === 0,
    patience,
  );
  // After the restore, one data node votes alone for a moment, and would need no recovery.
  await vi.waitFor(async () => {
    const rows: { role: string }[] = JSON.parse(
      (await mosaik("data", "status", "--json")).out,
    ).dataNodes;
    expect(rows.map(({ role }) => role).sort()).toEqual(["leader", "voter", "voter"]);
  }, patience);
  isSupervised = false;
  running.get("one")?.send("die at the next epoch");
  await Promise.all(["two", "three"].map(kill));
  await vi.waitFor(async () => {
    expect((await mosaik("data", "recover")).err).toContain("a confirmation is needed");
  }, patience);
  expect((await mosaik("data", "recover", "--yes")).err).toContain("UNKNOWN_OUTCOME");
  await vi.waitUntil(() => running.size === 0, patience);
}, 600_000);
