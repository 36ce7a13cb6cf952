import { describe, expect, it } from "vitest";
import { SendBudget } from "./send-budget.ts";

describe("a send budget", () => {
  it("ends with the turn's items, and is renewed in the next turn", () => {
    const budget = new SendBudget({ itemsLeft: 3, bytesLeft: 1000 });
    expect([1, 2, 3].map(() => budget.spend(1))).toEqual([true, true, false]);
    budget.limitTo({ itemsLeft: Infinity, bytesLeft: Infinity });
    expect(budget.isLeft).toBe(false);
    budget.startTurn();
    budget.limitTo({ itemsLeft: Infinity, bytesLeft: Infinity });
    expect(budget.isLeft).toBe(true);
  });

  it("ends with the turn's bytes", () => {
    const budget = new SendBudget({ itemsLeft: 100, bytesLeft: 1000 });
    expect([budget.spend(999), budget.spend(1)]).toEqual([true, false]);
  });

  it("is limited to the space in the send queues", () => {
    const budget = new SendBudget({ itemsLeft: 100, bytesLeft: 1000 });
    budget.limitTo({ itemsLeft: 2, bytesLeft: 500 });
    expect([budget.spend(1), budget.spend(1)]).toEqual([true, false]);
    budget.limitTo({ itemsLeft: 50, bytesLeft: 10 });
    expect([budget.spend(9), budget.spend(1)]).toEqual([true, false]);
    budget.limitTo({ itemsLeft: -3, bytesLeft: 10 });
    expect(budget.isLeft).toBe(false);
  });
});
