import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { KeptBudget, keptLimits } from "./kept-budget.ts";

const { absentMax, absentPerPeerMax } = keptLimits;

/** Asks for places for so many absent consumers of a peer, and returns those that it gets. */
function admit(budget: KeptBudget, peer: string, count: number): Disposable[] {
  return Array.from({ length: count }).flatMap(() => budget.admitAbsent(peer as PeerId) ?? []);
}

it("one peer gets only a share of the places for absent consumers", () => {
  const budget = new KeptBudget();
  const places = admit(budget, "greedy", absentMax);
  expect(places).toHaveLength(absentPerPeerMax);
  expect(admit(budget, "modest", 1)).toHaveLength(1);
  places[0]?.[Symbol.dispose]();
  expect(admit(budget, "greedy", 2)).toHaveLength(1);
});

it("all peers together have a limited number of absent consumers", () => {
  const budget = new KeptBudget();
  const places = Array.from({ length: absentMax + 1 }, (_, n) => admit(budget, `${n}`, 1)).flat();
  expect(places).toHaveLength(absentMax);
});

it("a board gives up its place to another absent consumer, but not to a board", () => {
  const budget = new KeptBudget();
  const evicted: string[] = [];
  for (const peer of ["other", "full"]) {
    const place = budget.admitAbsent(peer as PeerId, () => {
      evicted.push(peer);
      place?.[Symbol.dispose]();
    });
  }
  admit(budget, "full", absentPerPeerMax - 1);
  expect(budget.admitAbsent("full" as PeerId, () => {})).toBeUndefined();
  expect(admit(budget, "full", 2)).toHaveLength(1);
  expect(evicted).toEqual(["full"]);
});

it("boards give up their memory first, even if others have more", () => {
  const budget = new KeptBudget();
  const keep = (bytes: number, isEvictedFirst: boolean) => {
    const items = {
      bytes,
      isEvictedFirst,
      bytesByPeer: () => new Map([["page" as PeerId, items.bytes]]),
      shrinkTo: (less: number) => {
        items.bytes = less;
      },
    };
    budget.add(items);
    budget.count(bytes);
    return items;
  };
  const { bytesPerPeerMax, measureBytes } = keptLimits;
  const [plain, boards] = [keep(bytesPerPeerMax, false), keep(measureBytes, true)];
  expect([plain.bytes, boards.bytes]).toEqual([bytesPerPeerMax, 0]);
});
