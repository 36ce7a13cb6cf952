import type { PeerId } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { Backlog, type RoundItems } from "./backlog.ts";

/** Two such items fill a round. */
const event = { key: undefined, value: new Uint8Array(100 * 1_024) };

/** Adds items that are written as a producer's letter and a number, such as `a0`. */
function add(backlog: Backlog, items: string): void {
  for (const item of items.split(" ")) {
    const producer = item[0] as PeerId; // a backlog only compares it
    backlog.add({ producer, incarnation: "1" }, Number(item.slice(1)), event);
  }
}

function itemsOf(round: RoundItems | undefined): string | undefined {
  return round?.series
    .flatMap(({ run, sequence, events }) =>
      events.map((_, at) => `${round.producers[run]?.producer}${sequence + at}`),
    )
    .join(" ");
}

/** Answers a round with how far each of its runs has got. */
function settle(backlog: Backlog, round: RoundItems, ...reached: number[]): void {
  const skipped = { items: 0, missing: 0 };
  backlog.settle(
    round,
    reached.map((next) => ({ next, isRefused: false, skipped })),
    0,
  );
}

/** A backlog whose first round has been answered. */
function afterFirstRound(items: string, ...reached: number[]): Backlog {
  const backlog = new Backlog();
  add(backlog, items);
  expect(backlog.mayGoAhead).toBe(false);
  settle(backlog, backlog.nextRound(), ...reached);
  return backlog;
}

test("rounds ahead follow each other, and make room for further items", () => {
  const backlog = afterFirstRound("a0 b0 a1 b1 b2 a2 a3 a4", 1, 1);
  expect(backlog.hasRoom).toBe(false);
  const rounds = [backlog.roundAhead(), backlog.roundAhead(), backlog.roundAhead()];
  expect(rounds.map(itemsOf)).toEqual(["a1 b1", "b2 a2", "a3 a4"]);
  expect([backlog.hasRoom, backlog.mayGoAhead]).toEqual([true, false]);
});

test.each([
  { what: "a gap", items: "a0 b0 a1 a2 a4 a5", next: "a4 a5" },
  { what: "a new run", items: "a0 b0 a1 a2 a3 c0", next: "a3 c0" },
  { what: "a run that the round before it lacks", items: "a0 b0 a1 a2 b1 b2", next: "b1 b2" },
])("a round with $what waits until it is alone", ({ items, next }) => {
  const backlog = afterFirstRound(items, 1, 1);
  const ahead = backlog.roundAhead();
  expect(itemsOf(ahead)).toBe("a1 a2");
  expect([backlog.roundAhead(), backlog.mayGoAhead]).toEqual([undefined, false]);
  if (ahead) settle(backlog, ahead, 3);
  expect(itemsOf(backlog.nextRound())).toBe(next);
});

test("the items of failed rounds ahead are sent again", () => {
  const backlog = afterFirstRound("a0 a1 a2 a3 a4 a5 a6 a7", 2);
  backlog.roundAhead();
  backlog.roundAhead();
  backlog.stopAhead();
  expect(backlog.mayGoAhead).toBe(false);
  const again = backlog.nextRound();
  settle(backlog, again, 4);
  expect([again, backlog.roundAhead()].map(itemsOf)).toEqual(["a2 a3", "a4 a5"]);
});

test("a recorder that is behind another still writes ahead", () => {
  const backlog = afterFirstRound("a0 a1 a2", 50);
  expect(backlog.isEmpty).toBe(true);
  add(backlog, "a3 a4 a5 a6");
  expect([backlog.roundAhead(), backlog.roundAhead()].map(itemsOf)).toEqual(["a3 a4", "a5 a6"]);
});

test("at most about 4 MiB go ahead", () => {
  const backlog = afterFirstRound(Array.from({ length: 100 }, (_, at) => `a${at}`).join(" "), 2);
  let rounds = 0;
  while (backlog.mayGoAhead && backlog.roundAhead()) rounds++;
  expect(rounds).toBe(21);
});
