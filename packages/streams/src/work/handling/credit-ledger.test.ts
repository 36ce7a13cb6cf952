import { expect, it } from "vitest";
import { type CreditAccount, CreditLedger } from "./credit-ledger.ts";
import { noRoom } from "./room.ts";

const room = { ...noRoom(1), items: 4, unaskedItems: 4 };
const idle = { unfilled: 0, idle: 1 };

/** Returns a ledger with two producers that wait. Only the near one has had a turn between two stalls. */
function afterTwoStalls() {
  const ledger = new CreditLedger<CreditAccount>();
  const join = (rttMs: number): CreditAccount => {
    const account = {
      rttMs,
      held: 0,
      credit: 0,
      servedAt: 0,
      usedAt: 0,
      passedOver: 0,
      dueAtMs: 0,
    };
    ledger.add(account);
    ledger.setWaiting(account, true);
    return account;
  };
  const [near, far] = [join(0), join(100)];
  ledger.passOver(new Set([near, far]), 0);
  ledger.useTurn(near);
  ledger.passOver(new Set([near, far]), 2_000);
  ledger.share(room, idle, 2_000);
  return { ledger, near, far };
}

it("a producer that was passed over twice gets the room alone, for two round trips and 50 ms", () => {
  const { ledger, near, far } = afterTwoStalls();
  expect([near.credit, far.credit]).toEqual([0, 4]);
  expect(ledger.nextDueAtMs(2_000)).toBe(2_250);
  ledger.share(room, idle, 2_249);
  expect(near.credit).toBe(0);
  ledger.share(room, idle, 2_250);
  expect(near.credit).toBe(4);
});

it("a producer that has missed that turn is not awaited again, even if the next stall came first", () => {
  const { ledger, near, far } = afterTwoStalls();
  ledger.useTurn(near);
  ledger.passOver(new Set([near]), 4_000);
  ledger.useTurn(near);
  ledger.passOver(new Set([near, far]), 6_000);
  ledger.share(room, idle, 6_000);
  expect([near.credit, far.credit]).toEqual([2, 2]);
});
