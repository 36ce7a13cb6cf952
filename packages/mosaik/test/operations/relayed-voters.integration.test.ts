// Only the real transport has relays.
import { expect, onTestFinished, test } from "vitest";
import { createNode, silentLogger } from "../../src/index.ts";
import { watchNetwork } from "../../src/operations/index.ts";

const network = `relayed-${crypto.randomUUID()}`;

async function start(name: string, options: object) {
  const common = { network, openNetwork: true, tags: [`name=${name}`], log: silentLogger };
  const node = await createNode({ ...common, ...options });
  onTestFinished(() => node.close());
  return node;
}

test("the relay of the other voters can be stopped only once they have a second relay", async () => {
  const data = { data: "memory", founders: 3 };
  const listen = ["127.0.0.1:0"];
  const seed = await start("db-1", { ...data, listen, relay: true });
  const seeds = seed.addresses;
  for (const name of ["db-2", "db-3"])
    await start(name, { ...data, seeds, listen: [], viaRelays: true });
  using watch = watchNetwork(seed, { everyMs: 500 });

  await expect
    .poll(() => watch.whyNotStop("db-1", { timeoutMs: 1_500 }), { timeout: 20_000 })
    .toMatch(/only relay between db-2 and db-3.*`announce`/);
  expect(await watch.whyNotStop("db-2")).toBeUndefined();

  await start("relay", { seeds, listen, relay: true });
  expect(await watch.whyNotStop("db-1", { timeoutMs: 20_000 })).toBeUndefined();
}, 60_000);
