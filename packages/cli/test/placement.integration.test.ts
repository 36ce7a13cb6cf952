// The tests share data nodes on disk that all list the same two spaces, and run in order.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLogger, createNode, defineMap, type Node } from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Visits = defineMap("visits", { schema: z.number(), space: "events" });
const folder = mkdtempSync(join(tmpdir(), "mosaik-placement-"));
const common = { network: "placed", listen: ["127.0.0.1:0"], log: createLogger(() => {}) };
const patience = { timeout: 90_000, interval: 1_000 };
const running = new Map<string, Node>();
let seed: Node;

async function start(...names: string[]): Promise<void> {
  for (const name of names) {
    const own = { dir: join(folder, name), tags: [`name=${name}`], seeds: seed.addresses };
    const data = { space: ["default", "events"], founders: 3, replicas: 3, authorities };
    running.set(name, await createNode({ ...common, ...own, ...data }));
  }
}

async function stop(...names: string[]): Promise<void> {
  const nodes = names.map((name) => running.get(name));
  for (const name of names) running.delete(name);
  await Promise.all(nodes.map((node) => node?.close()));
}

const joining = () => ["--network", "placed", "--seed", seed.addresses[0] ?? "", ...asAuthority];
const mosaik = (line: string, options?: InvokeOptions) =>
  invoke([...line.split(" "), "--timeout", "1m", ...joining()], { cwd: folder, ...options });

async function json(line: string) {
  const { exitCode, out, err } = await mosaik(`${line} --json`);
  expect(exitCode, err).toBe(0);
  return JSON.parse(out);
}

function transcript(name: string, ...lines: string[]): Promise<void> {
  const nodes = [...running].map(([name, { peer }]) => ({ name, peer }));
  const site = { nodes, join: ["--timeout", "1m", ...joining()] };
  return golden(site, name, ...lines.map((line) => line.split(" ")));
}

const holdersOf = (space: string): string[] =>
  [...running].flatMap(([name, { dataNode }]) => (dataNode?.spaces.has(space) ? name : []));

/** Waits until each space has exactly three replicas, which are ready. */
function whenPlaced(spaces = ["default", "events"]): Promise<void> {
  return vi.waitFor(async () => {
    const rows: { state: string; role?: string }[] = (await json("data status --check")).dataNodes;
    const held = rows.filter(({ state }) => state !== "holds nothing");
    const ready = { state: "ready", role: expect.stringMatching(/leader|voter/) };
    expect(held).toMatchObject(Array(3 * spaces.length).fill(ready));
  }, patience);
}

async function values(): Promise<unknown[]> {
  const read = async (line: string) => (await json(`collections get ${line}`)).value;
  return [await read("prices nail"), await read("visits home")];
}

beforeAll(async () => {
  seed = await createNode(common);
  await start("db-1", "db-2", "db-3");
  await whenPlaced();
  await using client = await createNode({ ...common, seeds: seed.addresses });
  await (await client.open(Prices)).set("nail", 3);
  await (await client.open(Visits)).set("home", 7);
}, 240_000);

afterAll(async () => {
  await stop(...running.keys());
  await seed.close();
  rmSync(folder, { recursive: true });
});

test("the data node of the planner is drained once another can take over, while backups are made", async () => {
  const refused = await mosaik("data drain db-1");
  expect(refused.err).toMatch(/REJECTED.*db-1.* cannot be drained: .* needs another data node/);

  await start("db-4");
  const group = running.get("db-1")?.dataNode?.spaces.get("default")?.group;
  await vi.waitUntil(async () => {
    await group?.transferLeadership(running.get("db-1")?.peer).catch(() => {}); // it may have no vote yet
    return group?.status.value.role === "leader";
  }, patience);
  let isDraining = true;
  const draining = json("data drain db-1").finally(() => {
    isDraining = false;
  });
  for (let number = 0; isDraining; number++) await json(`data backup during-${number}.backup`);
  expect(await draining).toMatchObject({ name: "db-1", drained: true });
  expect(running.get("db-1")?.dataNode?.spaces.size).toBe(0);
  expect(await values()).toEqual([3, 7]);
});

test("a drained data node is shown, raises no alarm, and can be stopped", async () => {
  await whenPlaced();
  const { out } = await mosaik("data status", { columns: 200, env: { NO_COLOR: "1" } });
  expect(out).toMatch(/^db-1 +- +- +holds nothing .* drained$/m);
  expect(out).toMatch(/^db-1 +0 B of .* nothing\ndb-2 .* default.*, events/m);
  expect(await json("status")).toMatchObject({ state: "healthy", problems: [] });
  expect(await json("data can-stop db-1")).toMatchObject({ canStop: true });
  await stop("db-1");
  expect((await mosaik("data backup none.backup --from-dir db-1")).err).toContain("holds no copy");
  await start("db-1");
});

test("the transcript of a drain", () =>
  transcript("data-drain", "data drain db-1", "data drain db-9", "data drain db-1 --undo --json"));

test("a data node that has stopped is drained by its name", async () => {
  await whenPlaced();
  const [holder = ""] = holdersOf("events");
  await stop(holder);
  await json(`data drain ${holder}`);
  await whenPlaced();
  await start(holder);
  await json(`data drain ${holder} --undo`);
});

test("a restore waits only for as many data nodes as hold a space", async () => {
  await start("db-5", "db-6");
  await json("data backup all.backup");
  await json("collections set visits home 8");
  const { spaces } = await json("data restore all.backup --yes");
  expect(spaces).toMatchObject([{ behind: [] }, { behind: [] }]);
  await whenPlaced();
  expect(await values()).toEqual([3, 7]);
});

test("doctor advises named founders to six data nodes", async () => {
  const { findings } = JSON.parse((await mosaik("doctor --json")).out);
  expect(findings).toContainEqual(expect.objectContaining({ check: "founders", level: "warn" }));
});

test("a space is retired only by force while it has data, and can be founded again", async () => {
  await transcript(
    "data-retire",
    "data retire events --yes",
    "data retire events --force",
    "data retire evnets --yes",
    "data retire events --force --yes",
    "data retire events --force --yes --json",
  );
  await whenPlaced(["default"]);
  expect(await json("data backup without.backup")).not.toHaveProperty("spaces");
  await transcript(
    "data-recreate",
    "data recreate events",
    "data recreate events --yes --json",
    "data recreate evnets --yes",
  );
  await whenPlaced();
  await json("data restore all.backup --space events --yes");
  await whenPlaced();
  expect(await values()).toEqual([3, 7]);
});

test("the default space is recovered from its last holder, beside data nodes without a copy", async () => {
  // Which data nodes hold a space must not change from here on.
  for (const name of ["db-4", "db-5", "db-6"]) await json(`data drain ${name}`);
  await stop("db-2", "db-3");
  // The command refuses until the last holder has noticed that it is alone.
  for (const space of ["default", "events"])
    await vi.waitFor(() => json(`data recover --space ${space} --yes`), patience);
  await start("db-7", "db-8");
  await whenPlaced();
  expect(await values()).toEqual([3, 7]);
  expect((await mosaik("data recreate default --yes")).err).toContain("still has data");
});

test("while only data nodes without a copy run, nothing is healthy or saved until the spaces are founded again", async () => {
  await stop(...holdersOf("default"));
  await vi.waitFor(async () => {
    const { exitCode, out } = await mosaik("status --json");
    expect([exitCode, out]).toEqual([7, expect.stringContaining("mosaik data recreate default")]);
  }, patience);
  expect((await mosaik("data backup lost.backup")).err).toContain("'default' does not answer");
  expect((await mosaik("data restore all.backup --yes")).err).toContain("data recreate default");

  await json("data recreate default --yes");
  await vi.waitFor(() => json("data status --check --space default"), patience);
  expect((await mosaik("data backup lost.backup")).err).toContain("'events' does not answer");
  await json("data recreate events --yes");
  await whenPlaced();
  await json("data restore all.backup --yes");
  expect(await values()).toEqual([3, 7]);
});
