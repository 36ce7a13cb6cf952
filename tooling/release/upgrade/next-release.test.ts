import { misfits } from "@mosaik/simulator/plant";
import { expect, test } from "vitest";
import { next } from "./next-release.ts";

test("every patch of the made-up next release fits in exactly one place of the sources", () => {
  expect(misfits([next])).toEqual([]);
});
