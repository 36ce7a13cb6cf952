import { expect, it } from "vitest";
import { type CreditAccount, CreditLedger } from "./credit-ledger.ts";
import { noRoom } from "./room.ts";

const room = { ...noRoom(1), items: 4, unaskedItems: 4 };
const idle = { unfilled: 0, idle: 1 };
const busy = { unfilled: 0, idle: 0 };

/** Returns a ledger with a producer whose items have gone back twice. */
function afterTwoStalls() {
  const ledger = new CreditLedger<CreditAccount>();
  const account = { rttMs: 0, held: 0, credit: 1, servedAt: 0, usedAt: 0, dueAtMs: 0 };
  ledger.add(account);
  ledger.passOver(account);
  ledger.passOver(account);
  return { ledger, account };
}

it("a producer no longer counts as passed over when one of its items begins", () => {
  const { ledger, account } = afterTwoStalls();
  expect(ledger.timesPassedOver(account)).toBe(2);
  ledger.useTurn(account);
  expect(ledger.timesPassedOver(account)).toBe(0);
});

it("a producer counts as passed over until a handler has been idle for a second without a break", () => {
  const { ledger, account } = afterTwoStalls();
  ledger.share(room, idle, 0);
  ledger.share(room, busy, 999);
  ledger.share(room, idle, 5_000);
  ledger.share(room, idle, 5_999);
  expect(ledger.timesPassedOver(account)).toBe(2);
  ledger.share(room, busy, 6_000);
  expect(ledger.timesPassedOver(account)).toBe(0);
});

it("settling an item twice breaks an invariant", () => {
  const { ledger, account } = afterTwoStalls();
  ledger.receive(account, 1, 0);
  ledger.settle(account, 1);
  expect(() => ledger.settle(account, 1)).toThrow("an item is settled once");
});
