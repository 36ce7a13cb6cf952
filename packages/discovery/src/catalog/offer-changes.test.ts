import { digest } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { offerQueryLimits } from "../config.ts";
import { changedSince, noChanges, withChange } from "./offer-changes.ts";

const ids = Array.from({ length: 100 }, (_, at) => digest("offer", String(at)));
const after = (count: number) => ids.slice(0, count).reduce(withChange, noChanges);

test("a peer learns exactly which ids have changed since the revision that it knows", () => {
  expect(changedSince(0, after(3), ids)).toEqual(ids.slice(0, 3));
  expect(changedSince(70, after(72), ids)).toEqual(ids.slice(70, 72));
  expect(changedSince(72, after(72), ids)).toEqual([]);
});

test("the changes are unknown to a peer that has missed more changes than an entry names", () => {
  const { changesMax } = offerQueryLimits;
  expect(changedSince(1, after(changesMax + 1), ids)).toEqual(ids.slice(1, changesMax + 1));
  expect(changedSince(0, after(changesMax + 1), ids)).toBeUndefined();
});

test("the changes are unknown if the revision has fallen", () => {
  expect(changedSince(5, after(4), ids)).toBeUndefined();
});
