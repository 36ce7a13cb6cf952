import { expect, test } from "@jest/globals";
import { runScenario } from "./scenario";

test("the scenario runs", async () => {
  expect(await runScenario()).toBe(process.env.EXPECTED);
}, 120_000);
