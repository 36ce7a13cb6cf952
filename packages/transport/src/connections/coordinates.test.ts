import { type PeerId, seededRandom } from "@mosaik/primitives";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  CoordinateEstimator,
  decodeCoordinate,
  encodeCoordinate,
  estimateRoundTripMs,
  hasMoved,
  type NetworkCoordinate,
} from "./coordinates.ts";

/** Round-trip times between regions of a public cloud, ms. They do not fit into a plane. */
const regions = [
  [1, 65, 72, 92, 222, 160, 115, 190], // Virginia
  [65, 1, 128, 145, 168, 98, 175, 220], // Oregon
  [72, 128, 1, 25, 175, 205, 177, 122], // Ireland
  [92, 145, 25, 1, 160, 225, 203, 110], // Frankfurt
  [222, 168, 175, 160, 1, 70, 325, 62], // Singapore
  [160, 98, 205, 225, 70, 1, 257, 125], // Tokyo
  [115, 175, 177, 203, 325, 257, 1, 300], // São Paulo
  [190, 220, 122, 110, 62, 125, 300, 1], // Mumbai
] as const;

/**
 * Nodes in the regions for some minutes: each pings a few neighbours, and every half a minute another node for a
 * minute, as after a synchronisation of catalogs.
 */
function simulate(seed: number, nodeCount: number, minutes: number): readonly number[] {
  const random = seededRandom(seed);
  const nodes = Array.from({ length: nodeCount }, (_, number) => {
    const peer = peerOf(number);
    const estimator = new CoordinateEstimator(peer);
    return { peer, estimator, region: number % regions.length, accessMs: 0.2 + 2 * random.next() };
  });
  type Node = (typeof nodes)[number];
  const rttMs = (one: Node, other: Node): number =>
    (regions[one.region]?.[other.region] ?? 0) + one.accessMs + other.accessMs;
  let pairs: { readonly pair: readonly [Node, Node]; readonly until: number }[] = [];
  const connect = (until: number): void => {
    for (const one of nodes) {
      const other = nodes[Math.floor(random.next() * nodeCount)] ?? one;
      if (other !== one) pairs.push({ pair: [one, other], until });
    }
  };
  for (let each = 0; each < 3; each++) connect(Number.POSITIVE_INFINITY);
  for (let round = 0; round < minutes * 40; round++) {
    if (round % 20 === 0) connect(round + 40);
    pairs = pairs.filter(({ until }) => until > round);
    for (const [one, other] of pairs.flatMap(({ pair: [a, b] }) => [
      [a, b] as const,
      [b, a] as const,
    ])) {
      const isBusy = random.next() < 0.1; // now and then, a process answers late
      const delayMs = random.next() * (isBusy ? 50 : 1);
      one.estimator.measured(other.peer, rttMs(one, other) + delayMs, other.estimator.current);
    }
  }
  const errors = nodes.flatMap((one) =>
    nodes.flatMap((other) => {
      if (one === other) return [];
      const estimate = estimateRoundTripMs(one.estimator.current, other.estimator.current);
      return [Math.abs(estimate - rttMs(one, other)) / rttMs(one, other)];
    }),
  );
  return errors.sort((a, b) => a - b);
}

function peerOf(number: number): PeerId {
  return (number * 7_919).toString(16).padStart(8, "0").padEnd(64, "0") as PeerId; // any 32 bytes
}

it("estimates the round trips between nodes of eight regions, of which each measures a few", {
  tags: "slow",
}, () => {
  const errors = simulate(1, 48, 3);
  expect(errors[errors.length >> 1]).toBeLessThan(0.2);
});

it("is the same after the same measurements, and moves by a part of what a peer makes up", () => {
  const far: NetworkCoordinate = { position: [1e5, -1e5], height: 0, adjustment: 0, error: 0 };
  const times = fc.array(fc.double({ min: 0, max: 1e5, noNaN: true }), {
    minLength: 1,
    maxLength: 50,
  });
  fc.assert(
    fc.property(times, (rttsMs) => {
      const [one, other] = [new CoordinateEstimator(peerOf(1)), new CoordinateEstimator(peerOf(1))];
      for (const rttMs of rttsMs) {
        for (const each of [one, other]) each.measured(peerOf(2), rttMs, far);
      }
      expect(one.current).toEqual(other.current);
      expect(decodeCoordinate(encodeCoordinate(one.current))).toBeDefined();
    }),
  );
});

it("is of use to others once it was measured, and announced again only if it has moved notably", () => {
  const [one, other] = [new CoordinateEstimator(peerOf(1)), new CoordinateEstimator(peerOf(2))];
  expect([one.settled, one.isOutdated(undefined)]).toEqual([undefined, false]);
  const measure = (rttMs: number): void => {
    for (let round = 0; round < 100; round++) {
      one.measured(peerOf(2), rttMs, other.current);
      other.measured(peerOf(1), rttMs, one.current);
    }
  };
  measure(20);
  const before = one.settled;
  expect(one.isOutdated(undefined)).toBe(true);
  measure(20.5);
  expect(one.isOutdated(before)).toBe(false);
  expect(hasMoved(one.current, one.current, 20)).toBe(false);
  measure(80);
  expect(one.isOutdated(before)).toBe(true);
  expect(estimateRoundTripMs(one.current, other.current)).toBeCloseTo(80, 0);
});

it("refuses bytes that are not a coordinate", () => {
  const { current } = new CoordinateEstimator(peerOf(1));
  const good = encodeCoordinate(current);
  expect(decodeCoordinate(good)?.position[0]).toBeCloseTo(current.position[0] ?? 0, 5);
  expect(decodeCoordinate(good.subarray(4))).toBeUndefined();
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY, 1e6]) {
    const bad = encodeCoordinate({ ...current, position: [value, 0] });
    expect(decodeCoordinate(bad)).toBeUndefined();
  }
  expect(decodeCoordinate(encodeCoordinate({ ...current, height: -1 }))).toBeUndefined();
});
