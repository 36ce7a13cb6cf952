import { createNode, defineMap } from "mosaik";
import { expect, test } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, invoke } from "./invoke.ts";

test("an import restores what was exported: all pages, long values, bigint keys, dates and TTLs", async () => {
  await using node = await createNode({
    network: "archive",
    listen: ["127.0.0.1:0"],
    data: "memory",
    authorities,
  });
  const options = { key: z.union([z.string(), z.bigint()]), schema: z.unknown() };
  const from = await node.open(defineMap("from", options));
  const to = await node.open(defineMap("to", options));
  await from.setMany(Array.from({ length: 600 }, (_, at) => [`key-${at}`, at]));
  await from.set("long", "x".repeat(400_000));
  await from.set(7n, new Date(0), { ttlMs: 3_600_000 });
  await from.set("7n", { json: "looks like superjson" });

  const join = ["--network", "archive", "--seed", node.addresses[0] ?? ""];
  const { out } = await invoke(["collections", "export", "from", ...join]);
  const input = `${out}{"key":"expired","value":1,"expiresAt":1}\n`;
  const args = ["collections", "import", "to", ...asAuthority, ...join];
  const imported = await invoke(args, { input });
  expect(JSON.parse(imported.out)).toMatchObject({ entries: 603, expired: 1 });
  expect(await to.size()).toBe(603);
  const copy = await to.replica();
  for await (const [key, value] of from.entries()) expect(copy.get(key)).toEqual(value);
  expect(await to.ttl(7n)).toBeLessThanOrEqual(3_700_000);
});
