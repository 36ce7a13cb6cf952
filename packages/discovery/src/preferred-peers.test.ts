import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import type { PeerInfo } from "./discovery.ts";
import { type PeerPreference, PreferredPeers } from "./preferred-peers.ts";

/** A peer by name, measured and estimated round-trip time; a preference looks at nothing else. */
const info = (peer: string, rttMs?: number, estimatedRttMs?: number) =>
  ({ peer, rttMs, estimatedRttMs }) as PeerInfo;
const preferred = (peers: PreferredPeers, infos: readonly PeerInfo[]) => {
  peers.review(infos);
  return infos.map(({ peer }) => peer).filter((peer) => peers.has(peer));
};

it("the nearest peer is preferred with all that are hardly farther, until they are clearly farther", () => {
  const peers = new PreferredPeers("nearest");
  expect(preferred(peers, [info("a", 10), info("b", 12), info("c", 13)])).toEqual(["a", "b"]);
  expect(preferred(peers, [info("a", 10), info("b", 14), info("c", 13)])).toEqual(["a", "b"]);
  expect(preferred(peers, [info("a", 10), info("b", 15), info("c", 12)])).toEqual(["a", "c"]);
  expect(preferred(peers, [info("a", 0.1), info("b", 1), info("c", 5)])).toEqual(["a", "b"]);
});

it("an estimate counts where nothing was measured, and a peer without either is the last", () => {
  const peers = new PreferredPeers("nearest");
  const unknown = info("c");
  expect(preferred(peers, [info("a", 50), info("b", undefined, 5), unknown])).toEqual(["b"]);
  expect(preferred(peers, [unknown])).toEqual(["c"]);
});

it("a score of one's own decides, and one that is not a number comes last", () => {
  const scores: Record<string, number> = { a: 3, b: 1, c: Number.NaN };
  const peers = new PreferredPeers(({ peer }) => scores[peer] ?? 0);
  expect(preferred(peers, [info("a"), info("b"), info("c")])).toEqual(["b" as PeerId]);
  expect(() => new PreferredPeers("near" as PeerPreference)).toThrow(
    /expected "nearest", "least-busy" or a function/,
  );
});

it.each([
  [10, 11],
  [-11, -10],
  [0.001, 0.0011],
])("the fixed score %d beats %d, even if the other peer was preferred", (main, standby) => {
  const peers = new PreferredPeers(({ peer }) => (peer === "main" ? main : standby));
  expect(preferred(peers, [info("standby", 5)])).toEqual(["standby"]);
  expect(preferred(peers, [info("main", 100), info("standby", 5)])).toEqual(["main"]);
  expect(peers.scoreToBeat(info("standby", 5), standby)).toBe(standby);
});

it.each<[string, (peer: PeerInfo) => number]>([
  ["as it is", ({ rttMs = 0 }) => rttMs],
  ["on top of a priority", ({ estimatedRttMs = 0 }) => 1_000 + estimatedRttMs],
  ["in seconds", ({ rttMs = 0 }) => rttMs / 1_000],
])("a score that has the round trip %s has a margin of a fifth of that round trip", (_, score) => {
  const peers = new PreferredPeers(score);
  const at = (peer: string, ms: number) => info(peer, ms, ms);
  expect(preferred(peers, [at("a", 100), at("b", 119), at("c", 121)])).toEqual(["a", "b"]);
  expect(preferred(peers, [at("a", 100), at("b", 139), at("c", 121)])).toEqual(["a", "b"]);
  expect(preferred(peers, [at("a", 100), at("b", 141), at("c", 121)])).toEqual(["a"]);
  expect(peers.scoreToBeat(at("a", 100), score(at("a", 100)))).toBeCloseTo(score(at("a", 80)), 6);
});

it("a score that prefers distant peers has a margin too", () => {
  const peers = new PreferredPeers(({ rttMs = 0 }) => -rttMs);
  expect(preferred(peers, [info("a", 100), info("b", 90), info("c", 70)])).toEqual(["a", "b"]);
});

it("peers whose scores are all infinite are all preferred", () => {
  const peers = new PreferredPeers(() => Number.POSITIVE_INFINITY);
  expect(preferred(peers, [info("a", 1), info("b", 2)])).toEqual(["a", "b"]);
});
