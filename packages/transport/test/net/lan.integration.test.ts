import { networkInterfaces } from "node:os";
import { networkId, silentLogger } from "@mosaik/primitives";
import { systemClock as clock, systemRandom as random } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { LanDiscovery, type LanDiscoveryInit } from "../../src/libp2p/addressing/lan.ts";

const isOnLan = Object.values(networkInterfaces())
  .flatMap((addresses) => addresses ?? [])
  .some(({ family, internal }) => family === "IPv4" && !internal);

const running: LanDiscovery[] = [];

beforeEach(() => void vi.stubEnv("MOSAIK_MDNS", "45356"));
afterEach(async () => {
  for (const discovery of running.splice(0)) await discovery.close();
  vi.unstubAllEnvs();
});

/** Starts to look; returns the addresses that were found, each once. */
function look(own: string, options: Partial<LanDiscoveryInit> = {}): Set<string> {
  const found = new Set<string>();
  const log = silentLogger;
  const init = {
    network: networkId("lan"),
    isThisMachineOnly: true,
    clock,
    random,
    log,
    ...options,
  };
  const add = (addresses: readonly string[]): void => {
    for (const address of addresses) if (address !== own) found.add(address);
  };
  running.push(new LanDiscovery({ addresses: () => [own], ...init, found: add }));
  return found;
}

const holds = (what: string, check: () => boolean): Promise<void> =>
  waitFor(check, { clock, withinMs: 30_000, what });

const peer = (letter: string): string => `12D3KooW${letter.repeat(44)}`;

it("two nodes of a network find each other, and none of another network", async () => {
  const [a, b] = [`/ip4/127.0.0.1/tcp/1/p2p/${peer("A")}`, `/ip4/127.0.0.1/tcp/2/p2p/${peer("B")}`];
  const foreign = look(`/ip4/127.0.0.1/tcp/3/p2p/${peer("C")}`, { network: networkId("other") });
  const [foundByA, foundByB] = [look(a), look(b)];
  await holds("both found", () => foundByA.has(b) && foundByB.has(a));
  expect([[...foundByA], [...foundByB], [...foreign]]).toEqual([[b], [a], []]);
});

it("a node is found only at the address from which it answers", async () => {
  const [own, other] = ["127.0.0.1", "10.99.0.7"].map(
    (host) => `/ip4/${host}/tcp/1/p2p/${peer("D")}`,
  );
  if (own === undefined || other === undefined) throw new Error("two addresses");
  const found = look(`/ip4/127.0.0.1/tcp/2/p2p/${peer("E")}`);
  look(own, { addresses: () => [other, own] });
  await holds("it is found", () => found.size > 0);
  expect([...found]).toEqual([own]);
});

it.runIf(isOnLan)(
  "two nodes of one machine that listen to the network find each other",
  async () => {
    const [a, b] = [
      `/ip4/127.0.0.1/tcp/1/p2p/${peer("F")}`,
      `/ip4/127.0.0.1/tcp/2/p2p/${peer("G")}`,
    ];
    const [foundByA, foundByB] = [a, b].map((own) => look(own, { isThisMachineOnly: false }));
    await holds("both found", () => foundByA?.has(b) === true && foundByB?.has(a) === true);
  },
);
