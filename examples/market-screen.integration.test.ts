import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./market-screen.ts", import.meta.url));

afterEach(killExamples);

test("a screen shows the newest prices of one symbol", async () => {
  const market = startExample(file, []);
  const [, invite = ""] = await market.said(/now run: node screen\.mts EURUSD (.+)\n/);
  const screen = startExample(file, ["EURUSD", invite]);
  expect(await screen.ended, screen.output()).toBe(0);
  expect(screen.output()).toMatch(/^(EURUSD \d\.\d{3}\n){3}skipped some prices\n$/);
});
