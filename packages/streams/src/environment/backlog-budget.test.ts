import type { Clock, PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { BacklogBudget } from "./backlog-budget.ts";

const mebibyte = 1024 * 1024;
// The budget only reads the time, and only compares peers.
const clock = { monotonic: () => 0 } as Clock;
const peerOf = (number: number) => `peer-${number}` as PeerId;

/** Holds a backlog whose last `size` MiB before `end` MiB are waiting. */
function hold(budget: BacklogBudget, peer: number, source: symbol, size: number, end = 0) {
  const queue = { waiting: { items: 1, bytes: size * mebibyte } };
  return budget.hold({ source, end: end * mebibyte, queue, peer: peerOf(peer) });
}

it("bytes that many peers share count once", () => {
  const [budget, state] = [new BacklogBudget(clock), Symbol()];
  for (let peer = 1; peer <= 80; peer++) hold(budget, peer, state, 15);
  expect(budget.hasRoomFor(peerOf(0))).toBe(true);
  const others = Array.from({ length: 8 }, (_, peer) => hold(budget, peer + 1, Symbol(), 15));
  expect(budget.hasRoomFor(peerOf(0))).toBe(false);
  others[0]?.[Symbol.dispose]();
  expect(budget.hasRoomFor(peerOf(0))).toBe(true);
});

it("recent items count once only where they overlap", () => {
  const [budget, recent] = [new BacklogBudget(clock), Symbol()];
  for (const end of [15, 8, 12]) hold(budget, 0, recent, 8, end);
  hold(budget, 0, recent, 1, 10);
  expect(budget.hasRoomFor(peerOf(0))).toBe(true);
  hold(budget, 0, recent, 1, 100);
  expect(budget.hasRoomFor(peerOf(0))).toBe(false);
});

it("a peer that reads nothing cannot keep the states of others in memory", () => {
  const [budget, first, second] = [new BacklogBudget(clock), Symbol(), Symbol()];
  for (const state of [first, second]) hold(budget, 0, state, 10);
  expect(budget.mayShare(peerOf(0), second)).toBe(true);
  expect(budget.mayShare(peerOf(0), Symbol())).toBe(false);
});
