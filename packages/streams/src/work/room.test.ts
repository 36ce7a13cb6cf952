import { expect, it } from "vitest";
import { measureRoom, type RoomFacts } from "./room.ts";

const roomOf = (usualMs: number, facts: Partial<RoomFacts> = {}, blockingMs = 0.001) =>
  measureRoom({
    concurrency: 1,
    batchSize: 1,
    producers: 1,
    rttMs: 0,
    times: { usualMs, blockingMs },
    ...facts,
  });

it("a member has room for its handlers, and for the work of two round trips and 50 ms", () => {
  expect(roomOf(5, { concurrency: 8, rttMs: 150 })).toMatchObject({ items: 568, parcelMax: 71 });
  expect(roomOf(200, { batchSize: 100 }).items).toBe(200);
  expect(roomOf(2_000).items).toBe(1);
});

it("more handlers give no more room ahead if they block the event loop", () => {
  expect(roomOf(25, { concurrency: 8 }, 25).items).toBe(8 + 2);
});

it("the items of several producers always have room to gather for the next batch", () => {
  expect(roomOf(60_000, { batchSize: 100 }).items).toBe(100);
  expect(roomOf(60_000, { batchSize: 100, producers: 2 }).items).toBe(200);
});

it("a member says that it is busy only if it has 2 ms between two batches for each producer", () => {
  expect(roomOf(100, { producers: 50 })).toMatchObject({ saysWhenBusy: true, unaskedItems: 1 });
  expect(roomOf(100, { producers: 51 })).toMatchObject({ saysWhenBusy: false, unaskedItems: 2 });
  expect(roomOf(100, { producers: 50, concurrency: 2 }).saysWhenBusy).toBe(false);
});
