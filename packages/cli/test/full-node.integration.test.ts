import { createNode, defineMap, silentLogger } from "mosaik";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";

const Counts = defineMap("counts", { schema: z.number() });

test("a full node tells a client why it is refused, and shows in the status until it has room", async () => {
  const network = `full-${crypto.randomUUID()}`;
  await using full = await createNode({
    network,
    listen: ["127.0.0.1:0"],
    tags: ["name=db"],
    data: "memory",
    log: silentLogger,
    tuning: { connections: { maxConnections: 1 } },
  });
  const seed = full.addresses[0] ?? "";
  const client = { network, seeds: [seed], listen: [], log: silentLogger };
  const status = async (): Promise<unknown> => {
    const { out } = await invoke(["status", "--json", "--network", network, "--seed", seed]);
    return JSON.parse(out);
  };
  await using first = await createNode(client);
  await (await first.open(Counts)).set("visits", 1);

  await using second = await createNode({ ...client, writeTimeoutMs: 1_000 });
  const write = async () => (await second.open(Counts)).set("visits", 2);
  const error = String(await write().catch(String));
  expect(error).toMatch(/has reached its limit of connections: raise .*maxConnections/);
  expect(error).not.toMatch(/more seeds|check their addresses/);
  await vi.waitUntil(() => full.status.value.problems.length > 0, { timeout: 10_000 });
  expect(await status()).toMatchObject({
    problems: [
      { severity: "warning", title: "db has reached its limit of connections" },
      { severity: "notice", title: "Clients without an address cannot be inspected" },
    ],
  });

  await Promise.all([first.close(), second.close()]);
  await vi.waitUntil(() => full.status.value.problems.length === 0, { timeout: 10_000 });
  expect(await status()).toMatchObject({ state: "healthy" });
}, 60_000);
