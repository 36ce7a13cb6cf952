import { encodeHex } from "@mosaik/primitives/internal";
import { systemRandom } from "@mosaik/primitives/system";
import DHT from "bittorrent-dht";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createNode, type Node } from "../src/index.ts";

const closing: (() => Promise<unknown>)[] = [];

/** A DHT of three nodes on this machine, instead of the public one. */
beforeEach(async () => {
  const bootstrap: string[] = [];
  for (let count = 0; count < 3; count++) {
    const dht = new DHT({ bootstrap: [...bootstrap], verify: () => true });
    await new Promise<void>((resolve) => dht.listen(0, "127.0.0.1", resolve));
    bootstrap.push(`127.0.0.1:${dht.address().port}`);
    closing.push(() => new Promise<void>((resolve) => dht.destroy(resolve)));
  }
  vi.stubEnv("MOSAIK_DHT", bootstrap.join());
});

afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
  vi.unstubAllEnvs();
});

async function start(secret: string): Promise<Node> {
  const node = await createNode({ network: "dht", secret, seeds: "dht", listen: ["127.0.0.1:0"] });
  closing.push(() => node.close());
  return node;
}

test("nodes with nothing but the network's name and secret find each other, and no others", async () => {
  const [secret, other] = [encodeHex(systemRandom.bytes(32)), encodeHex(systemRandom.bytes(32))];
  const stranger = await start(other);
  const [a, b] = [await start(secret), await start(secret)];
  await b.discovery.when.discovered();
  expect([...b.discovery.catalog.value.peers.keys()]).toEqual([a.peer]);
  expect(stranger.connections.value.size).toBe(0);
});

test("nodes find each other in the middle of a rotation of the secret", async () => {
  const [old, next] = [encodeHex(systemRandom.bytes(32)), encodeHex(systemRandom.bytes(32))];
  const [a, b] = [await start(`${old},${next}`), await start(`${next},${old}`)];
  await b.discovery.when.discovered();
  expect([...b.discovery.catalog.value.peers.keys()]).toEqual([a.peer]);
});

test("a network without a secret is refused, as the place of its records comes from it", async () => {
  await expect(createNode({ network: "dht", seeds: "dht" })).rejects.toThrow(/keygen/);
});
