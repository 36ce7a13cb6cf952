import { expect, it } from "vitest";
import { explainConnectivity } from "./connectivity.ts";
import { emptySnapshot } from "./snapshot.ts";

const [a, b, c] = ["a".repeat(64), "b".repeat(64), "c".repeat(64)];
const entry = {
  tags: [],
  addresses: [],
  offers: {},
  tickets: 0,
  version: { epoch: 0, sequence: 0 },
  signedAt: 0,
  ageMs: 0,
};
const withoutB = { me: entry, peers: { [c]: entry }, size: 1, neighbours: [], refused: {} };

const kindsWith = (catalog: typeof withoutB & { readonly next?: string }): string[] =>
  explainConnectivity(emptySnapshot, a, b, new Map([[a, catalog]])).map(({ kind }) => kind);

it("a catalog that lacks the other node explains why they are not connected", () => {
  expect(kindsWith(withoutB)).toContain("unknown-peer");
});

it("the first of several pages of a catalog does not", () => {
  expect(kindsWith({ ...withoutB, next: b })).not.toContain("unknown-peer");
});
