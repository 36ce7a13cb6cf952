import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createNode, defineMap } from "mosaik";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, emptyFolder, invoke } from "./invoke.ts";
import { golden, type Site } from "./transcript.ts";

const Prices = defineMap("prices", { schema: z.number() });

test("doctor explains a split brain, and groups keep ends it", async () => {
  const folder = join(emptyFolder, "split");
  mkdirSync(folder);
  await using closing = new AsyncDisposableStack();
  /** Two data nodes that know only each other, and so start a key space of their own. */
  const start = async (name: string, apple: number) => {
    const options = {
      network: "shop",
      listen: ["127.0.0.1:0"],
      founders: 2,
      authorities,
    };
    const first = closing.use(await createNode({ ...options, dir: join(folder, `${name}-1`) }));
    const second = closing.use(
      await createNode({ ...options, dir: join(folder, `${name}-2`), seeds: first.addresses }),
    );
    const nodes = [first, second];
    await vi.waitUntil(() => nodes.every(({ dataNode }) => dataNode?.settled), { timeout: 30_000 });
    await (await first.open(Prices)).set("apple", apple);
    return { nodes, instance: first.dataNode?.group.status.value.instance ?? "" };
  };
  const [north, south] = [await start("north", 3), await start("south", 4)];
  const all = [...north.nodes, ...south.nodes];
  const [met] = north.nodes;
  if (met) south.nodes[0]?.discovery.addEntry(met.discovery.signedEntry);
  const isSplit = () =>
    all.every(({ dataNode }) => dataNode?.group.status.value.conflicts.length === 1);
  await vi.waitUntil(isSplit, { timeout: 60_000 });
  const instances = [north.instance, south.instance];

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

  const file = join(folder, "south.backup");
  const backup = await invoke(["data", "backup", file, ...site.join, ...asAuthority]);
  expect([backup.exitCode, backup.err]).toEqual([7, expect.stringContaining("split brain")]);
  const keep = ["groups", "keep", "mosaik/keyspace"];
  const save = ["--save", file, "--yes"];
  const show = (out: string): string => out.replace(/^\d+ B/, "SIZE");
  const writing = asAuthority;
  await golden(
    site,
    "groups-keep",
    { args: [...keep, kept, "--save", file, ...writing] },
    [...keep, "none", ...save],
    [...keep, kept, ...save],
    { args: [...keep, kept, ...save, ...writing], sorted: true, show },
  );
  expect(existsSync(file)).toBe(true);
  for (const name of ["south-1", "south-2"]) {
    const paths = readdirSync(join(folder, name), { recursive: true, encoding: "utf8" });
    expect(paths.filter((path) => path.endsWith(".former"))).toHaveLength(1);
  }

  await vi.waitUntil(() => all.every(({ dataNode }) => dataNode?.settled), { timeout: 30_000 });
  // The node that wrote to the abandoned key space is told of its loss, and the other node there has used none.
  const [writer, bystander] = south.nodes;
  await expect(writer?.open(Prices)).rejects.toMatchObject({ code: "DATA_LOST" });
  expect(await (await bystander?.open(Prices))?.get("apple")).toBe(3);
});
