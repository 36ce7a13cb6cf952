import { expect, test } from "vitest";
import { misfits } from "./plant.ts";
import { listBugs } from "./planted-bugs.ts";

const bugs = await listBugs();

test("every patch of a planted bug fits in exactly one place of the sources", {
  tags: "slow",
}, () => {
  expect(bugs).not.toEqual([]);
  expect(misfits(bugs)).toEqual([]);
});

test("no two planted bugs have the same name", () => {
  const names = bugs.map(({ name }) => name);
  expect(names).toEqual([...new Set(names)]);
});
