import { peerId } from "@mosaik/primitives";
import { KnownKeepers } from "@mosaik/streams/advanced";
import { expect, it } from "vitest";
import { Holdings } from "./holdings.ts";

const keeper = peerId(new Uint8Array(32).fill(1));
const producer = peerId(new Uint8Array(32).fill(2));

it("a keeper that has reached a run and not stored it yet is waited for only if that run would be skipped", () => {
  const holdings = new Holdings(new KnownKeepers());
  holdings.setPeers(new Set([keeper]));
  holdings.report(keeper, 0, [{ producer, incarnation: "2", first: 0, end: 0 }]);
  const next = { incarnation: "1", sequence: 5 };
  expect(holdings.isAnyBefore(producer, next, "3")).toBe(true);
  expect(holdings.isAnyBefore(producer, next, "2")).toBe(false);
  expect(holdings.isAnyBefore(producer, next)).toBe(false);
});
