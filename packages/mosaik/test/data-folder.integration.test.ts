import { mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ed25519 } from "@mosaik/primitives/system";
import { afterEach, beforeEach, expect, test } from "vitest";
import { z } from "zod";
import { noMachine } from "../src/advanced.ts";
import {
  createGroupKey,
  createNode,
  defineEventLog,
  defineMap,
  defineView,
  type Logger,
  lanTimings,
  type Node,
  silentLogger,
} from "../src/index.ts";
import { fileStorage } from "../src/nodejs/index.ts";
import { healthHandler, watchNetwork } from "../src/operations/index.ts";
import { issueRevocation } from "../src/tickets.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Changes = defineEventLog("changes", { schema: z.number() });
const Latest = defineView("latest", {
  from: Changes,
  key: () => "price",
  initial: () => 0,
  reduce: (_, price) => price,
});
const key = createGroupKey();

let dir = "";
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "mosaik-data-"));
});
afterEach(() => rm(dir, { recursive: true }));

/** Removes a file or a folder in one step. `rm` fails if a node creates a file in it meanwhile. */
async function removeAtOnce(path: string): Promise<void> {
  await rename(path, join(await mkdtemp(join(dir, "removed-")), "files"));
}

const start = (secretKey?: Uint8Array): Promise<Node> =>
  createNode({
    network: "data",
    listen: ["127.0.0.1:0"],
    dir: join(dir, "new", "data"),
    founders: 1,
    ...(secretKey && { secretKey }),
  });

test("a node with a folder still refuses a peer that was shut out before a restart", async () => {
  const secretKey = new Uint8Array(32).fill(3);
  const authorities = [ed25519.identity(secretKey).peer];
  const options = { network: "data", listen: ["127.0.0.1:0"], authorities };
  const open = () => createNode({ ...options, dir: join(dir, "data"), data: false });
  const shutOut = new Uint8Array(32).fill(4);
  const before = await open();
  const { peer } = ed25519.identity(shutOut);
  await before.revoke(issueRevocation({ secretKey, network: "data", peer }));
  await before.close();
  await using after = await open();
  const joining = createNode({
    ...options,
    secretKey: shutOut,
    seeds: after.addresses,
    joinTimeoutMs: 3_000,
  });
  await expect(joining).rejects.toMatchObject({ code: "NOT_ALLOWED", detail: "not-admitted" });
});

test("a node with a folder saves a ban that it learns while it joins", async () => {
  const secretKey = new Uint8Array(32).fill(3);
  const authorities = [ed25519.identity(secretKey).peer];
  const options = { network: "data", listen: ["127.0.0.1:0"], authorities, data: false } as const;
  const { peer } = ed25519.identity(new Uint8Array(32).fill(4));
  const ban = issueRevocation({ secretKey, network: "data", peer });
  await using seed = await createNode({ ...options, revocations: [ban] });
  const folder = { ...options, dir: join(dir, "data") };
  const before = await createNode({ ...folder, seeds: seed.addresses, joinTimeoutMs: 10_000 });
  await expect.poll(() => before.revocations.value).toEqual([ban]);
  await Promise.all([before.close(), seed.close()]);
  await using after = await createNode(folder);
  expect(after.revocations.value).toEqual([ban]);
});

test("a node with a folder is the same one after a restart, with its collections and views", async () => {
  const before = await start();
  await (await before.open(Prices)).set("nail", 3);
  const view = before.views.fold(Latest);
  await (await before.open(Changes)).append(4);
  await view.catchUp();
  expect(view.get("price")).toBe(4);
  await before.close();

  const after = await start();
  expect(after.peer).toBe(before.peer);
  expect(await (await after.open(Prices)).get("nail")).toBe(3);
  const again = after.views.fold(Latest);
  await again.when.ready();
  expect(again.get("price")).toBe(4);
  await after.close();
});

test("only the owner can read the secret key, which is the one that was given", async () => {
  const secretKey = new Uint8Array(32).fill(7);
  const node = await start(secretKey);
  await node.close();
  const file = join(dir, "new", "data", "node.key");
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await readFile(file, "utf8")).toBe(`${"07".repeat(32)}\n`);
  await (await start()).close();
});

test("a folder is refused with the secret key of another node, and the error names both", async () => {
  const node = await start();
  await node.close();
  const secretKey = new Uint8Array(32).fill(7);
  const refused = start(secretKey);
  await expect(refused).rejects.toMatchObject({ code: "STORAGE_FAILED", detail: "identity" });
  await expect(refused).rejects.toThrow(node.peer);
  await expect(refused).rejects.toThrow(ed25519.identity(secretKey).peer);
});

test("a folder is refused under another network's name, and still works under its own", async () => {
  await (await start()).close();
  const refused = createNode({ network: "date", dir: join(dir, "new", "data") });
  await expect(refused).rejects.toMatchObject({ code: "WRONG_NETWORK" });
  await expect(refused).rejects.toThrow('belongs to the network "data"');
  await (await start()).close();
});

test("a folder whose key file is damaged is refused, and the file stays", async () => {
  const file = join(dir, "new", "data", "node.key");
  await (await start()).close();
  await writeFile(file, "garbage");
  await expect(start()).rejects.toMatchObject({ code: "STORAGE_FAILED", detail: "identity" });
  expect(await readFile(file, "utf8")).toBe("garbage");
});

test("a group on disk is refused to a node with another identity, and is there for its own", async () => {
  const open = async (secretKey?: Uint8Array) => {
    const identity = secretKey && { secretKey };
    const node = await createNode({ network: "data", listen: ["127.0.0.1:0"], ...identity });
    const options = { key, storage: fileStorage(dir), founders: [node.peer], timings: lanTimings };
    const group = node.groups.join(noMachine, options);
    group.catch(() => {}); // the test awaits it later
    return { node, group };
  };
  const secretKey = new Uint8Array(32).fill(7);
  const before = await open(secretKey);
  const group = await before.group;
  await group.when.online();
  const { instance } = group.status.value;
  await before.node.close();

  const other = await open();
  await expect(other.group).rejects.toMatchObject({ code: "STORAGE_FAILED" });
  await expect(other.group).rejects.toThrow(before.node.peer);
  await expect(other.group).rejects.toThrow(other.node.peer);
  await other.node.close();

  const after = await open(secretKey);
  const again = await after.group;
  await again.when.online();
  expect(again.status.value.instance).toBe(instance);
  await after.node.close();
});

test("an empty path is refused, instead of the current folder being used", async () => {
  await expect(createNode({ network: "data", dir: "" })).rejects.toThrow(RangeError);
});

test("a folder is free for another node when its node has closed or failed to start", async () => {
  const node = await start();
  await expect(start()).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
  await node.close();
  const options = { network: "data", dir: join(dir, "new", "data") };
  await expect(createNode({ ...options, listen: ["nowhere"] })).rejects.toThrow();
  await expect(createNode({ ...options, network: "" })).rejects.toThrow(RangeError);
  await (await start()).close();
});

test.each([
  ["removed", removeAtOnce],
  [
    "replaced",
    async (path: string) => {
      await rename(path, `${path}.old`);
      await (await start()).close();
    },
  ],
])(
  "a folder that is %s while its node runs is reported in the log and the status",
  async (how, act) => {
    const lines: string[] = [];
    const log: Logger = { ...silentLogger, error: (line) => lines.push(line), child: () => log };
    const path = join(dir, "new", "data");
    const node = await createNode({
      network: "data",
      listen: ["127.0.0.1:0"],
      dir: path,
      data: false,
      log,
    });
    await act(path);
    await expect.poll(() => lines, { timeout: 60_000 }).toHaveLength(1);
    expect(lines[0]).toContain(`the data folder ${path} was ${how} while this node runs`);
    expect(node.status.value.problems).toMatchObject([{ name: "data.removed", message: lines[0] }]);
    await node.close();
  },
);

test("a data node whose files are removed is not ready, and the verdict says why", async () => {
  const path = join(dir, "db");
  await using node = await createNode({
    network: "data",
    listen: ["127.0.0.1:0"],
    tags: ["name=db"],
    dir: path,
    founders: 1,
    log: silentLogger,
  });
  const readiness = async () => {
    const response = await healthHandler(node).fetch(new Request("http://localhost/readyz"));
    return `${response.status} ${await response.text()}`.trim();
  };
  const patience = { timeout: 60_000 };
  await expect.poll(readiness, patience).toBe("200 ready");
  // The folder itself stays, as the mount point of a volume does.
  for (const name of await readdir(path)) await removeAtOnce(join(path, name));
  await expect.poll(readiness, patience).toBe("503 the files of the data node were removed");
  using watch = watchNetwork(node);
  await expect
    .poll(() => watch.assess().problems.map(({ title }) => title), patience)
    .toContain("The files of db were removed");
});

test("a restarted node finds its peers without a seed", async () => {
  await using other = await createNode({ network: "data", listen: ["127.0.0.1:0"] });
  const first = await start();
  await first.connect(other.invite());
  await first.discovery.when.discovered();
  await first.close();
  await using again = await start();
  await again.discovery.when.discovered();
  expect([...again.discovery.catalog.value.peers.keys()]).toEqual([other.peer]);
});
