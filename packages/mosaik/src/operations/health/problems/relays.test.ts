import { peerId } from "@mosaik/primitives";
import { placementOffer } from "@mosaik/store/internal";
import { expect, test } from "vitest";
import { membership } from "../../../../test/operations/sections.ts";
import { snapshotOf } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { StopCheck } from "../stop-check.ts";
import { assessNetwork } from "../verdict.ts";

const now = 1_000_000;

/** Two relays, each with an address that has its id in the format of libp2p. */
const seed = peerId(new Uint8Array(32).fill(1));
const spare = peerId(new Uint8Array(32).fill(2));
const viaSeed =
  "/dns/seed/tcp/4180/p2p/12D3KooW9tHTtS3inCZiYykw4u5G4frbjVFqhkmJX12gSNCVeH3e/p2p-circuit";
const viaSpare =
  "/dns/spare/tcp/4180/p2p/12D3KooW9xCm2jWjNVrwh51SWCQBMYdMyeU3NpT85QhLVkF6PcNM/p2p-circuit";

const relay = { reservations: 2, circuits: 1, circuitsSoFar: 1, bytes: 1, isLimited: false };

/** The reports of a network in which `db-2` and `db-3` are connected through the seed. */
function reports({
  voters = [seed, "db-2", "db-3"],
  forMs = 60_000,
  ofSeed = {},
} = {}): ObservedNode[] {
  const common = { direction: "outbound", rttMs: 1, since: now - forMs, protocols: {} } as const;
  const relayed = { ...common, path: "relay", address: viaSeed } as const;
  const direct = { ...common, path: "direct", address: "/dns/spare/tcp/4180" } as const;
  return [...new Set([seed, ...voters])].map((peer) => {
    const own = { machine: "mosaik/keyspace", ready: true, ...(peer === seed && ofSeed) };
    const tags = [`name=${peer === seed ? "seed" : peer}`];
    const other = { "db-2": "db-3", "db-3": "db-2" }[peer];
    const addresses = other === undefined ? [] : [viaSeed, viaSpare];
    const process = {
      network: "shop",
      seeds: [],
      services: [],
      packages: {},
      runtime: "",
      startedAt: 0,
    };
    return {
      peer,
      tags,
      offers: { [placementOffer.kind]: [placementOffer.id] },
      access: "open",
      node: { ...process, peer, tags, addresses, now },
      groups: voters.includes(peer) ? { g: membership(peer, voters, own) } : {},
      connections: other === undefined ? {} : { [other]: relayed, [spare]: direct },
      relay: peer === seed ? relay : undefined,
    };
  });
}

const obstacleOf = (name: string, nodes: readonly ObservedNode[]) =>
  new StopCheck(name).obstacle(snapshotOf({ at: now, nodes }));
const refusal = /only relay between db-2 and db-3.*`announce`/;

test("two voters are reported once they have stayed connected only through a relay", () => {
  const problemsAfter = (forMs: number) =>
    assessNetwork({ at: now, nodes: reports({ forMs }) }).problems;
  expect(problemsAfter(29_000)).toEqual([]);
  expect(problemsAfter(30_000)).toMatchObject([
    {
      severity: "warning",
      title: "db-2 and db-3 are connected only through a relay",
      evidence: expect.stringContaining("seed"),
      remedy: expect.stringContaining("`announce`"),
    },
  ]);
});

test("the only relay of the remaining majority cannot be stopped, even if its disk hangs", () => {
  expect(obstacleOf("seed", reports({ forMs: 0 }))).toMatch(refusal);
  const alarms = [{ peer: seed, kind: "hung-disk", reason: "it hangs", count: 1 }];
  expect(obstacleOf("seed", reports({ ofSeed: { alarms } }))).toMatch(refusal);
  expect(obstacleOf("db-2", reports())).toBeUndefined();
});

test("a relay that holds nothing can be stopped only if a majority does without it", () => {
  const nodes = reports({ voters: ["db-2", "db-3"] });
  expect(obstacleOf("seed", nodes)).toMatch(refusal);
  const unread = nodes.map((node) => (node.peer === seed ? node : { ...node, groups: undefined }));
  expect(obstacleOf("seed", unread)).toBeDefined();
  expect(obstacleOf("seed", reports({ voters: ["db-2", "db-3", "db-4"] }))).toBeUndefined();
});

test("a second relay takes the place of the first, unless it limits its connections", () => {
  const withSpare = (isLimited: boolean): ObservedNode[] => [
    ...reports(),
    { peer: spare, tags: [], offers: {}, access: "open", relay: { ...relay, isLimited } },
  ];
  expect(obstacleOf("seed", withSpare(false))).toBeUndefined();
  expect(obstacleOf("seed", withSpare(true))).toMatch(refusal);
});
