import type { PeerInfo } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { BestProducers, type ProducerCandidate } from "./best-producers.ts";

/** A producer by name and round-trip time; the choice looks at nothing else. */
const info = (peer: string, rttMs?: number) => ({ peer, rttMs }) as PeerInfo;
const candidate = (
  peer: string,
  rttMs?: number,
  state: Partial<ProducerCandidate> = {},
): ProducerCandidate => ({
  info: info(peer, rttMs),
  isUnavailable: false,
  ...state,
});
const chosen = (best: BestProducers, candidates: readonly ProducerCandidate[]) => {
  best.choose(candidates);
  return candidates.flatMap((it) => (best.includes(it.info, false) ? it.info.peer : []));
};

it("the nearest producers are chosen, and replaced only by clearly nearer ones", () => {
  const best = new BestProducers(2);
  expect(chosen(best, [candidate("a", 30), candidate("b", 10), candidate("c", 20)])).toEqual([
    "b",
    "c",
  ]);
  expect(chosen(best, [candidate("a", 17), candidate("b", 10), candidate("c", 20)])).toEqual([
    "b",
    "c",
  ]);
  expect(chosen(best, [candidate("a", 15), candidate("b", 10), candidate("c", 20)])).toEqual([
    "a",
    "b",
  ]);
});

it("a producer that is unavailable stays chosen, but does not count", () => {
  const best = new BestProducers(1);
  const other = candidate("b", 50);
  expect(chosen(best, [candidate("a", 5), other])).toEqual(["a"]);
  expect(chosen(best, [candidate("a", 5, { isUnavailable: true }), other])).toEqual(["a", "b"]);
  expect(chosen(best, [candidate("a", 5), other])).toEqual(["a"]);
});

it("a subscription that is replaced continues until the new producer is active", () => {
  const best = new BestProducers(1);
  best.choose([candidate("a", 50), candidate("b", 5)]);
  expect(best.includes(info("a", 50), true)).toBe(true);
  best.setActive("b" as PeerId, true);
  expect(best.includes(info("a", 50), true)).toBe(false);
});

it("a producer with the same score replaces no chosen producer", () => {
  const best = new BestProducers(1, () => 0);
  expect(chosen(best, [candidate("b")])).toEqual(["b"]);
  expect(chosen(best, [candidate("a"), candidate("b")])).toEqual(["b"]);
});

it("producers are measured before they are chosen", () => {
  const best = new BestProducers(1);
  expect(chosen(best, [candidate("a", 5), candidate("b")])).toEqual(["a", "b"]);
  expect(best.includes(info("b", 9), false)).toBe(false);
  expect(best.includes(info("b"), false)).toBe(false);
});

it("an estimate decides which producer is measured, and the measured time whether it stays", () => {
  const best = new BestProducers(1);
  const estimated = (peer: string, estimatedRttMs: number, rttMs?: number) => {
    const one = candidate(peer, rttMs);
    return { ...one, info: { ...one.info, estimatedRttMs } };
  };
  expect(chosen(best, [estimated("a", 20), estimated("b", 10), estimated("c", 90)])).toEqual(["b"]);
  expect(chosen(best, [estimated("a", 20), estimated("b", 10, 30)])).toEqual(["a"]);
  expect(chosen(best, [estimated("a", 20, 28), estimated("b", 10)])).toEqual(["a"]); // it remembers b
});

it("a score of one's own decides, without measuring", () => {
  const best = new BestProducers(1, ({ peer }) => (peer === "b" ? 1 : 2));
  expect(chosen(best, [candidate("a"), candidate("b")])).toEqual(["b"]);
});

it("a score that reads the round trip keeps its producer within a fifth of that round trip", () => {
  const best = new BestProducers(1, ({ rttMs = 0 }) => 1_000 + rttMs);
  expect(chosen(best, [candidate("a", 100), candidate("b", 110)])).toEqual(["a"]);
  expect(chosen(best, [candidate("a"), candidate("b", 81)])).toEqual(["a"]);
  expect(chosen(best, [candidate("a", 100), candidate("b", 79)])).toEqual(["b"]);
});

it("the producers with the fewest consumers are chosen, and replaced if another is clearly less busy", () => {
  const best = new BestProducers(1, "least-busy");
  const [a, b] = [candidate("a"), candidate("b")];
  expect(chosen(best, [a, b])).toEqual(["a", "b"]); // to be measured
  best.setLoad("a" as PeerId, 5, false);
  best.setLoad("b" as PeerId, 7, false);
  expect(chosen(best, [a, b])).toEqual(["a"]);
  best.setLoad("a" as PeerId, 7, true);
  best.setLoad("b" as PeerId, 5, false); // with this consumer it would have 6
  expect(chosen(best, [a, b])).toEqual(["a"]);
  best.setLoad("b" as PeerId, 4, false);
  expect(chosen(best, [a, b])).toEqual(["b"]);
  best.forgetLoads();
  expect(chosen(best, [a, b])).toEqual(["a", "b"]);
  expect(() => new BestProducers(1, "cpu" as "least-busy")).toThrow(/expected "nearest"/);
});

it("a new producer is measured however many others have been", () => {
  const known = Array.from({ length: 100 }, (_, at) => candidate(`p${at}`, 10 + at));
  expect(chosen(new BestProducers(1), [...known, candidate("new")])).toEqual(["p0", "new"]);
});

it("the loads of many producers are measured less often", () => {
  const best = new BestProducers(1, "least-busy");
  expect(best.loadIntervalMs).toBe(20_000);
  best.choose(Array.from({ length: 320 }, (_, at) => candidate(`p${at}`)));
  expect(best.loadIntervalMs).toBe(200_000);
});
