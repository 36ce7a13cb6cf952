import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileStorage } from "@mosaik/groups/node";
import { createGroupKey, createNode, defineMap, lanTimings } from "mosaik";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { emptyFolder, invoke } from "./invoke.ts";
import { golden, type Site } from "./transcript.ts";

const Prices = defineMap("prices", {
  durability: "fsync",
  schema: z.number(),
});

const writeKey = "4759594e1cd7d8c0ddded044e50ce393";

test("doctor explains a split brain, and groups keep ends it", async () => {
  const folder = join(emptyFolder, "split");
  mkdirSync(folder);
  const key = createGroupKey();
  await using closing = new AsyncDisposableStack();
  /** Two nodes that know only each other, with a collection of their own. */
  const start = async (name: string) => {
    const options = { network: "shop", listen: ["127.0.0.1:0"], diagnostics: { writeKey } };
    const first = closing.use(await createNode(options));
    const second = closing.use(await createNode({ ...options, seeds: first.addresses }));
    const collections = await Promise.all(
      [first, second].map((node, at) => {
        const storage = fileStorage(join(folder, `${name}-${at + 1}`));
        return node.collections.writer(Prices, { key, storage, founders: 2, timings: lanTimings });
      }),
    );
    await Promise.all(collections.map(({ when }) => when.settled()));
    return { nodes: [first, second], collections };
  };
  const [north, south] = [await start("north"), await start("south")];
  const all = [...north.collections, ...south.collections];
  await north.collections[0]?.set("apple", 3);
  await south.collections[0]?.setMany([
    ["apple", 4],
    ["pear", 5],
  ]);
  const [met] = north.nodes;
  if (met) south.nodes[0]?.discovery.addEntry(met.discovery.signedEntry);
  const isSplit = () => all.every(({ status }) => status.value.conflicts.length === 1);
  await vi.waitUntil(isSplit, { timeout: 20_000 });
  const instances = [south, north].map(
    ({ collections }) => collections[0]?.status.value.conflicts[0] ?? "",
  );

  const [kept = "", other = ""] = instances;
  const site: Site = {
    nodes: [
      ...[...north.nodes, ...south.nodes].map(({ peer }, at) => ({
        name: `member-${at + 1}`,
        peer,
      })),
      { name: "instance-1", peer: kept },
      { name: "instance-2", peer: other },
    ],
    join: ["--network", "shop", "--seed", north.nodes[0]?.addresses[0] ?? ""],
  };

  const examined = await invoke(["doctor", "--json", ...site.join]);
  expect(examined.exitCode).toBe(7);
  const { findings } = JSON.parse(examined.out);
  const found = findings.find(({ check }: { check: string }) => check === "network");
  expect(found).toMatchObject({ level: "fail", text: expect.stringContaining("split brain") });
  for (const instance of instances) expect(found.text).toContain(instance);
  expect(found.remedy).toContain("mosaik groups keep");

  const file = join(folder, "south.ndjson");
  const keep = ["groups", "keep", "collection prices"];
  const save = ["--save", file, "--yes"];
  const env = { SHOP_KEY: writeKey };
  const writing = ["--write-key-env", "SHOP_KEY"];
  await golden(
    site,
    "groups-keep",
    { args: [...keep, kept, "--save", file, ...writing], env },
    [...keep, "none", ...save],
    [...keep, kept, ...save],
    { args: [...keep, kept, ...save, ...writing], env, sorted: true },
  );
  expect(readFileSync(file, "utf8")).toBe('{"key":"apple","value":4}\n{"key":"pear","value":5}\n');
  for (const name of ["south-1", "south-2"]) {
    expect(readdirSync(join(folder, name)).filter((log) => log.endsWith(other))).toHaveLength(1);
  }

  await Promise.all(all.map(({ when }) => when.settled()));
  for (const collection of all) expect([...collection]).toEqual([["apple", 3]]);
  await south.collections[1]?.set("pear", 6);
  await vi.waitUntil(() => all.every((collection) => collection.get("pear") === 6), {
    timeout: 10_000,
  });
});
