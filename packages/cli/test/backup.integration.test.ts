import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, defineMap, type Node } from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, type Invoked, invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

// The tests share three data nodes on disk and one client, and run in order.
const Accounts = defineMap("accounts", { schema: z.number() });
const folder = mkdtempSync(join(tmpdir(), "mosaik-backup-"));
const common = { network: "bank", listen: ["127.0.0.1:0"] };
const patience = { timeout: 60_000 };

let seed: Node;
let client: Node;
let dataNodes: Node[];

/**
 * Only the first data node obeys the authority, as the others must follow a restore without being asked. They have
 * another authority, because a node without any would obey the user who runs the tests.
 */
function createDataNodes(names: readonly string[]): Promise<Node[]> {
  return Promise.all(
    names.map((name, at) =>
      createNode({
        ...common,
        seeds: seed.addresses,
        dir: join(folder, name),
        founders: 3,
        authorities: at === 0 ? authorities : [seed.peer],
      }),
    ),
  );
}

async function whenSettled(nodes: readonly Node[]): Promise<void> {
  await vi.waitUntil(() => nodes.every(({ dataNode }) => dataNode?.settled), patience);
}

async function startDataNodes(names: readonly string[]): Promise<Node[]> {
  const nodes = await createDataNodes(names);
  await whenSettled(nodes);
  return nodes;
}

const joining = (): string[] => [
  "--network",
  "bank",
  "--seed",
  seed.addresses[0] ?? "",
  "--timeout",
  "1m",
];
const writing = [...asAuthority, "--yes"];
const where = { cwd: folder };
const mosaik = (...args: string[]): Promise<Invoked> => invoke([...args, ...joining()], where);

async function succeeds(...args: string[]): Promise<string> {
  const { exitCode, out, err } = await mosaik(...args);
  expect(exitCode, err).toBe(0);
  return out;
}

beforeAll(async () => {
  seed = await createNode(common);
  client = await createNode({ ...common, seeds: seed.addresses });
  dataNodes = await startDataNodes(["one", "two", "three"]);
});

afterAll(async () => {
  await client.close();
  await Promise.all([...dataNodes, seed].map((node) => node.close()));
  rmSync(folder, { recursive: true });
});

/** Keeps moving money from ann to bob, and returns a function that stops it. */
function transferAllTheTime(): () => Promise<void> {
  let isStopped = false;
  const running = (async () => {
    while (!isStopped) {
      await client
        .transaction(async (tx) => {
          await tx.open(Accounts).increment("ann", -1);
          await tx.open(Accounts).increment("bob", 1);
        })
        .catch((error: { code?: string }) => expect(error.code).toBe("UNKNOWN_OUTCOME"));
    }
  })();
  return () => {
    isStopped = true;
    return running;
  };
}

test("a backup under writes holds whole transactions, and a restore under writes brings it back", async () => {
  const accounts = await client.open(Accounts);
  await accounts.setMany([
    ["ann", 1_000_000],
    ["bob", 0],
    ["nail", 9],
  ]);
  const stop = transferAllTheTime();
  await succeeds("data", "backup", "bank.backup");
  await accounts.set("nail", 19);
  // The command runs twice, as text and as JSON.
  const site = { nodes: dataNodes.map(({ peer }) => ({ name: "one", peer })), join: joining() };
  const show = (out: string): string => out.replaceAll(folder, "<folder>");
  await golden(site, "data-restore", {
    args: ["data", "restore", "bank.backup", ...writing],
    ...where,
    show,
  });
  await stop();

  const [ann = 0, bob = 0, nail] = await accounts.getMany(["ann", "bob", "nail"]);
  expect({ sum: ann + bob, nail }).toEqual({ sum: 1_000_000, nail: 9 });
  expect(bob).toBeGreaterThan(0);
});

test("after a restore, watchers resync, locks end, and the next token is higher than all before", async () => {
  const accounts = await client.open(Accounts);
  await accounts.set("nail", 199);
  await using copy = await accounts.replica();
  const watch = accounts.watch()[Symbol.asyncIterator]();
  const held = await client.lock("report");
  const [started, ended] = [join(folder, "started"), join(folder, "ended")];
  const script = `
    const { writeFileSync } = require("node:fs");
    process.on("SIGTERM", () => { writeFileSync("ended", "SIGTERM"); process.exit(0); });
    writeFileSync("started", process.env.MOSAIK_FENCING_TOKEN);
    setInterval(() => {}, 1_000);`;
  const locked = invoke(
    ["lock", "nightly", ...joining(), "--", process.execPath, "-e", script],
    where,
  );
  await vi.waitUntil(() => existsSync(started), patience);

  // The files that the earlier restores have left do not block this restore.
  const { saved } = JSON.parse(await succeeds("data", "restore", "bank.backup", ...writing));
  expect(saved).toBe(join(folder, "bank.backup.before.3"));

  const { value: event } = await watch.next();
  expect(event).toMatchObject({ kind: "resync" });
  expect(event.view.get("nail")).toBe(9);
  await watch.return?.();
  await accounts.set("screw", 5);
  await vi.waitUntil(() => copy.get("screw") === 5, patience);
  expect(copy.get("nail")).toBe(9);

  expect(held.signal.reason).toMatchObject({ code: "LEASE_LOST" });
  const { exitCode, err } = await locked;
  expect(readFileSync(ended, "utf8")).toBe("SIGTERM");
  expect(err).toContain("error[LEASE_LOST]: the lock was lost while the command was running");
  expect(exitCode).toBe(5);
  await using next = await client.lock("report");
  expect(next.token).toBeGreaterThan(Math.max(held.token, Number(readFileSync(started, "utf8"))));
});

test("an operator takes a lock from its holder by force", async () => {
  const lock = await client.lock("deploy", { leaseMs: 600_000 });
  const ending = ["data", "end-lease", "deploy", "--force", ...writing];
  expect(JSON.parse(await succeeds(...ending))).toMatchObject({ ended: 1 });
  await using next = await client.lock("deploy", { waitMs: 0 });
  expect(next.token).toBeGreaterThan(lock.token);
  await lock.release();
});

test("a holder is chosen by its name, also among namesakes, or by the id that a table prints", async () => {
  const name = `${"worker-".repeat(8)}eu-west`;
  const start = () => createNode({ ...common, seeds: seed.addresses, tags: [`name=${name}`] });
  await using holder = await start();
  await using namesake = await start();
  const end = (text: string) =>
    mosaik("data", "end-lease", "index", "--holder", text, "--force", ...writing);
  for (const text of [name, `${holder.peer.slice(0, 8)}…`]) {
    await using _lock = await holder.lock("index", { leaseMs: 600_000 });
    expect(await end(namesake.peer)).toMatchObject({ exitCode: 3 });
    expect(JSON.parse((await end(text)).out)).toMatchObject({ peer: holder.peer, ended: 1 });
  }
  const err = expect.stringContaining("no node has the name or id prefix 'wroker'");
  expect(await end("wroker")).toMatchObject({ exitCode: 3, err });
});

test("a restore that is refused changes nothing, and leaves no file", async () => {
  const whole = readFileSync(join(folder, "bank.backup"));
  writeFileSync(join(folder, "cut.backup"), whole.subarray(0, -10));
  const files = readdirSync(folder);
  const cut = await mosaik("data", "restore", "cut.backup", ...writing);
  expect(cut.err).toContain("cannot be restored");
  expect(cut.err).toContain("mosaik data backup FILE");
  expect((await mosaik("data", "restore", "bank.backup", "--yes")).exitCode).toBe(6);
  expect((await mosaik("data", "restore", "bank.backup", ...asAuthority)).exitCode).toBe(2);
  expect(readdirSync(folder)).toEqual(files);
  expect(await (await client.open(Accounts)).get("screw")).toBe(5);
});

test("a backup is restored into new data nodes, and a client that kept running continues", async () => {
  const accounts = await client.open(Accounts);
  const before = await client.lock("report");
  await before.release();
  await Promise.all(dataNodes.map((node) => node.close()));
  dataNodes = await startDataNodes(["four", "five", "six"]);
  await expect(accounts.get("nail")).rejects.toMatchObject({ code: "DATA_LOST" });
  expect((await mosaik("status")).out).toContain("The data nodes have lost the shared data");

  await succeeds("data", "restore", "bank.backup", ...writing);
  const isLost = () => client.status.value.problems.some(({ name }) => name === "data.lost");
  await vi.waitUntil(() => !isLost(), patience);
  expect(await accounts.get("nail")).toBe(9);
  await using next = await client.lock("report");
  expect(next.token).toBeGreaterThan(before.token);
});

/** Stops all data nodes, lets `harm` change the database files of some, and starts them again. */
async function restartAfter(
  harmed: readonly string[],
  harm: (file: string) => void,
): Promise<void> {
  const group = dataNodes[0]?.dataNode?.group.id ?? "";
  await Promise.all(dataNodes.map((node) => node.close()));
  for (const name of harmed) {
    const files = join(folder, name, "groups", group);
    harm(join(files, readdirSync(files).find((file) => /^state-\d+$/.test(file)) ?? ""));
  }
  dataNodes = await createDataNodes(["four", "five", "six"]);
}

test("a backup that meets damage on the leader is taken from another data node", async () => {
  const pages = await client.open(defineMap("pages", { schema: z.string() }));
  // The damage is in the middle of a large collection, where nothing but a backup reads.
  for (const key of ["a", "b", "c"]) await pages.set(key, key.repeat(100_000));
  await restartAfter(["five"], (file) => {
    const bytes = readFileSync(file);
    const text = "b".repeat(1_000);
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at)) bytes[at + 500] = 0;
    writeFileSync(file, bytes);
  });
  await whenSettled(dataNodes);
  const group = dataNodes[1]?.dataNode?.group;
  await vi.waitUntil(async () => {
    await group?.transferLeadership(dataNodes[1]?.peer).catch(() => {}); // it may have no vote yet
    return group?.status.value.role === "leader";
  }, patience);
  await whenSettled(dataNodes);

  const { exitCode, out, err } = await mosaik("data", "backup", "despite-damage.backup");
  expect(exitCode, err).toBe(0);
  expect(err).toContain("could not deliver the state");
  expect(JSON.parse(out).peer).not.toBe(dataNodes[1]?.peer);
  expect(JSON.parse(out).bytes).toBeGreaterThan(300_000);
  await whenSettled(dataNodes);
});

test("the key space is recovered from one data node while the two with damaged states keep running", async () => {
  const accounts = await client.open(Accounts);
  await accounts.set("nail", 29);
  await restartAfter(["five", "six"], (file) => writeFileSync(file, "no database"));
  // They are connected under new member ids, which must not be taken for the voters that they were.
  const status = dataNodes[0]?.dataNode?.group.status;
  await vi.waitUntil(() => status?.value.bonds.length === 2, patience);

  const { peer, lost } = JSON.parse(await succeeds("data", "recover", ...writing));
  const [survivor, ...damaged] = dataNodes.map((node) => node.peer);
  expect({ peer, lost: lost.sort() }).toEqual({ peer: survivor, lost: damaged.sort() });
  await whenSettled(dataNodes);
  expect(await accounts.get("nail")).toBe(29);
});
