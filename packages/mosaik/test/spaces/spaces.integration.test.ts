import { mkdtemp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { z } from "zod";
import { everySpaceOffer } from "../../../store/src/client/offers.ts";
import {
  createLogger,
  createNode,
  defineMap,
  type Node,
  type NodeOptions,
  silentLogger,
} from "../../src/index.ts";
import { healthHandler, metricsHandler } from "../../src/operations/index.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Clicks = defineMap("clicks", { schema: z.number(), space: "events" });
const both = ["default", "events"];
const patiently = { timeout: 30_000 };

/** The test's own home folder, which holds its register of data nodes and their folders. */
let home = "";
const started: Node[] = [];
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "mosaik-home-"));
  vi.stubEnv("HOME", home);
  vi.stubEnv("USERPROFILE", home);
});
afterEach(async () => {
  await Promise.all(started.splice(0).map((node) => node.close()));
  vi.unstubAllEnvs();
  await rm(home, { recursive: true });
});

async function start(folder: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const common = { network: "shop", listen: ["127.0.0.1:0"], log: silentLogger };
  const node = await createNode({ ...common, dir: join(home, folder), ...options });
  started.push(node);
  return node;
}

async function write(node: Node): Promise<void> {
  await (await node.open(Prices)).set("nail", 3);
  await (await node.open(Clicks)).set("home", 7);
}

const price = async (node: Node) => (await node.open(Prices)).get("nail");
const clicks = async (node: Node) => (await node.open(Clicks)).get("home");
const servesEverySpace = (node: Node) =>
  node.discovery.catalog.value.me.offers.get(everySpaceOffer.kind)?.has(everySpaceOffer.id);

test("one process keeps two spaces on disk across a restart, in any order", async () => {
  const before = await start("a", { space: both });
  await write(before);
  await before.close();
  const after = await start("a", { space: both.toReversed() });
  expect([await price(after), await clicks(after)]).toEqual([3, 7]);
  expect((await after.data.list()).map(({ name, space }) => [name, space]).sort()).toEqual([
    ["clicks", "events"],
    ["prices", undefined],
  ]);
  const metrics = metricsHandler(after);
  const scrape = async () => (await metrics.fetch(new Request("http://localhost/metrics"))).text();
  await expect
    .poll(scrape, patiently)
    .toMatch(/^mosaik_keyspace_collections\{space="events"\} 1$/m);
  await expect.poll(scrape, patiently).toMatch(/^mosaik_keyspace_collections 1$/m);
});

test("a folder is refused without one of its spaces, until the files of that space are moved away", async () => {
  const before = await start("a", { space: both });
  await write(before);
  const files = `groups/${before.dataNode?.spaces.get("events")?.group.id}`;
  await before.close();
  for (const space of [undefined, ["default", "evnts"]]) {
    await expect(start("a", { space })).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: expect.stringMatching(`holds the space "events".* move ${files} out`),
    });
  }
  const intact = await start("a", { space: both });
  expect(await clicks(intact)).toBe(7);
  await intact.close();
  await rename(join(home, "a", files), join(home, "retired"));
  expect(await price(await start("a", { space: "default" }))).toBe(3);
});

test("a misspelt space that never started does not bind the folder", async () => {
  await (await start("a", { space: ["default", "evnts"], founders: 3 })).close();
  const node = await start("a", { space: both, founders: 1 });
  await node.dataNode?.when.ready();
  await write(node);
});

test("two processes of one machine each start their own space, and share the one that both serve", async () => {
  const first = await start("a", { space: "default" });
  await (await first.open(Prices)).set("nail", 3);
  const second = await start("b", { space: both });
  await (await second.open(Clicks)).set("home", 7);
  await second.dataNode?.group.when.online();
  expect(second.dataNode?.group.status.value.instance).toBe(
    first.dataNode?.group.status.value.instance,
  );
  expect([await price(second), await clicks(first)]).toEqual([3, 7]);
});

test("a laptop's data node does not stand in again after a restart, once it has met another space", async () => {
  const laptop = await start("a");
  expect(servesEverySpace(laptop)).toBe(true);
  const other = await start("b", { space: "events", founders: 1, seeds: [laptop.invite()] });
  await expect.poll(() => servesEverySpace(laptop), patiently).toBe(false);
  await Promise.all([laptop.close(), other.close()]);
  expect(servesEverySpace(await start("a"))).toBe(false);
  expect(servesEverySpace(await start("c", { founders: 1 }))).toBe(false);
});

test("a space that waits for its founders is in the log, and does not keep a node from being ready", async () => {
  const spaces = new Set<unknown>();
  const log = createLogger((level, _name, _message, { space }) => {
    if (level === "warn") spaces.add(space);
  });
  const before = await start("a", { space: "default" });
  await before.dataNode?.group.when.online();
  await before.close();
  const node = await start("a", { space: both, founders: 3, log });
  const probe = async () =>
    (await healthHandler(node).fetch(new Request("http://localhost/readyz"))).text();
  await expect.poll(probe, patiently).toContain("ready");
  expect(node.dataNode?.spaces.has("events")).toBe(false);
  await expect.poll(() => [...spaces], patiently).toEqual(["events"]);
});

test("space is refused on a node that keeps no data", async () => {
  await expect(start("a", { data: false, space: "events" })).rejects.toThrow(
    '"space" has no effect on a node that keeps no data',
  );
});

test("a node with a partial catalog does not create what another space has", async () => {
  const home = await start("a", { founders: 1 });
  const seeds = [home.invite()];
  // A node with the full catalog would be known to all others as a spare source.
  await write(await start("b", { space: "events", founders: 1, seeds, catalog: "partial" }));
  const partial = await createNode({
    network: "shop",
    seeds,
    catalog: "partial",
    log: silentLogger,
  });
  started.push(partial);
  await expect.poll(() => partial.discovery.joined.value, patiently).toBe(true);
  const Changed = defineMap("clicks", { schema: z.number() });
  expect(await (await partial.open(Changed)).get("home")).toBe(7);
});
