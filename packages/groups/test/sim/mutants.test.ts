import { misfits } from "@mosaik/simulator/plant";
import { expect, it } from "vitest";
import { coreBugs } from "../raft/bugs.ts";
import { mutants as verifyMutants } from "../verify/mutants.ts";
import { mutants } from "./mutants.ts";

it("every patch of a planted bug matches exactly one place in the sources", {
  tags: "slow",
}, () => {
  expect(misfits([...mutants, ...verifyMutants])).toEqual([]);
});

it("every bug of the Raft core is searched for", () => {
  const names = new Set([...mutants, ...verifyMutants].map(({ name }) => name));
  expect(Object.keys(coreBugs).filter((name) => !names.has(name))).toEqual([]);
});
