import { DisappearedSection } from "@mosaik/discovery/internal";
import { NodeSection } from "@mosaik/transport";
import { DialsSection, type Plain } from "@mosaik/transport/internal";
import { expect, test } from "vitest";
import { dialsOf } from "./dials.ts";
import type { Fact } from "./fact.ts";
import { applyFacts, emptySnapshot } from "./snapshot.ts";

const [web, former, present] = ["a".repeat(64), "b".repeat(64), "c".repeat(64)];
const now = 100_000;

const section = (peer: string, name: string, to: Plain): Fact => {
  return { at: now, kind: "section", peer, name, delta: { to } };
};
const running = (peer: string, name: string, startedAt: number): Fact[] => {
  const tags = [`name=${name}`];
  const node = {
    network: "shop",
    peer,
    tags,
    seeds: [],
    addresses: [],
    services: [],
    packages: {},
    runtime: "node",
    now,
    startedAt,
  };
  return [
    { at: now, kind: "entry", peer, entry: { tags, addresses: [], offers: {}, signedAt: 0 } },
    section(peer, NodeSection.name, node),
  ];
};
const failed = (at: number) => ({ at, tookMs: 1, ok: false });

/** The times of the dials that the page of `web` lists. */
function listed(dials: Plain, ...facts: Fact[]): number[] {
  const snapshot = applyFacts(emptySnapshot, [
    ...running(web, "web-1", 0),
    section(web, DialsSection.name, dials),
    section(web, DisappearedSection.name, { [former]: { tags: ["name=db-1"], offers: {}, at: 1 } }),
    ...facts,
  ]);
  const peer = snapshot.peers.get(web);
  return peer === undefined ? [] : dialsOf(peer, snapshot).map(({ at }) => at);
}

test("failed dials to a missing node are listed until it runs again with a new key", () => {
  const dials = { [former]: [{ at: 10, tookMs: 1, ok: true }, failed(90_000)] };
  expect(listed(dials)).toEqual([90_000, 10]);
  expect(listed(dials, ...running(present, "db-1", 50_000))).toEqual([10]);
});

test("a node that has kept its key is blamed only for the dials since its start", () => {
  const dials = { [present]: [failed(40_000), failed(60_000)] };
  expect(listed(dials, ...running(present, "db-1", 50_000))).toEqual([60_000]);
});
