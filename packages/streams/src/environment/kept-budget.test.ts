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
