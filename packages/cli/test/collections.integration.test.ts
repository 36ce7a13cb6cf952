import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@mosaik/testing/internal/processes";
import { createNode } from "mosaik";
import { expect, type TestContext, test, vi } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { defineMap, servingSpace } from "./other-space.ts";

const network = "collections";
const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const Prices = defineMap("prices", { schema: z.number() });

/** Starts a data node with a map. `startAgain` starts another one with the same folder and port. */
async function start({ onTestFinished }: TestContext) {
  const dir = await mkdtemp(join(tmpdir(), "mosaik-collections-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const startAt = async (address: string) => {
    const node = await createNode({ network, secret, dir, ...servingSpace, listen: [address] });
    onTestFinished(() => node.close());
    return { node, prices: await node.open(Prices) };
  };
  const first = await startAt(`127.0.0.1:${await freePort()}`);
  const [seed = ""] = first.node.addresses;
  return {
    ...first,
    startAgain: () => startAt(seed.replace(/\/p2p\/.*/, "")),
    run: (args: string[], options: InvokeOptions) =>
      invoke([...args, "--network", network, "--seed", seed], {
        ...options,
        env: { MOSAIK_SECRET: secret },
      }),
  };
}

// A read fails only after ten seconds, so the other tests run meanwhile.
test.concurrent("collections watch outlasts an outage that makes its reads fail", async (context) => {
  const { node, prices, startAgain, run } = await start(context);
  await prices.set("nail", 3);
  const [printed, failed] = [Promise.withResolvers(), Promise.withResolvers()];
  const watching = run(["collections", "watch", "prices"], {
    until: /"nut"/,
    onOut: printed.resolve,
    onErr: failed.resolve,
  });
  await printed.promise;
  await node.close();
  expect(await failed.promise).toContain("still watching");
  await (await startAgain()).prices.set("nut", 4);
  const lines = (await watching).out.trim().split("\n");
  expect(lines.map((line) => JSON.parse(line).key)).toEqual(["nail", "nut"]);
});

test.concurrent("collections import writes slow input as it comes, and stops if its collection is dropped", async (context) => {
  const { node, prices, run } = await start(context);
  async function* input(): AsyncGenerator<string> {
    yield '{"key":"nail","value":1}\n';
    await vi.waitUntil(() => prices.has("nail"), 60_000);
    await node.data.drop("prices");
    yield '{"key":"nut","value":1}\n';
    await new Promise(() => {}); // The input stays open, and the command must end all the same.
  }
  const { err } = await run(["collections", "import", "prices"], { input: input() });
  expect(err).toContain("error[NOT_FOUND]");
  expect(await node.data.list()).toEqual([]);
});

test.concurrent("an import restores what was exported: all pages, long values, bigint keys, dates and TTLs", async () => {
  await using node = await createNode({
    network: "archive",
    listen: ["127.0.0.1:0"],
    data: "memory",
    ...servingSpace,
    authorities,
  });
  const options = { key: z.union([z.string(), z.bigint()]), schema: z.unknown() };
  const from = await node.open(defineMap("from", options));
  const to = await node.open(defineMap("to", options));
  await from.setMany(Array.from({ length: 600 }, (_, at) => [`key-${at}`, at]));
  await from.set("long", "x".repeat(400_000));
  await from.set(7n, new Date(0), { ttlMs: 3_600_000 });
  await from.set("7n", { json: "looks like superjson" });

  const joining = ["--network", "archive", "--seed", node.addresses[0] ?? ""];
  const { out } = await invoke(["collections", "export", "from", ...joining]);
  const input = `${out}{"key":"expired","value":1,"expiresAt":"2020-01-01T00:00:00Z"}\n`;
  const args = ["collections", "import", "to", ...asAuthority, ...joining];
  const imported = await invoke(args, { input });
  expect(JSON.parse(imported.out)).toMatchObject({ entries: 603, expired: 1 });
  expect(await to.size()).toBe(603);
  const copy = await to.replica();
  for await (const [key, value] of from.entries()) expect(copy.get(key)).toEqual(value);
  expect(await to.ttl(7n)).toBeLessThanOrEqual(3_700_000);

  const distant = await invoke(args, {
    input: '{"key":"a","value":1,"expiresAt":"2999-01-01T00:00:00Z"}\n',
  });
  expect(distant.err).toContain("line 1: expiresAt is more than 30 years away");
  const impossible = await invoke(args, {
    input: '{"key":"a","value":1,"expiresAt":"2030-02-30T00:00:00Z"}\n',
  });
  expect(impossible.err).toContain("line 1: expiresAt is not a time");
});
