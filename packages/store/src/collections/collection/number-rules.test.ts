import { expect, it } from "vitest";
import * as z from "zod";
import { numberRulesOf } from "./number-rules.ts";

it("a field that a later Zod adds to a number or to its check leaves the validation to Zod", () => {
  const [number, check] = [z.number(), z.gte(0)];
  expect(numberRulesOf(number.check(check)).isComplete).toBe(true);
  for (const { _zod } of [number, check]) Object.assign(_zod.def, { allowsZero: false });
  expect(numberRulesOf(number).isComplete).toBe(false);
  expect(numberRulesOf(z.number().check(check))).toMatchObject({ isComplete: false, bounds: [] });
});
