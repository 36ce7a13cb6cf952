import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./telemetry.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("a chart that starts late has all readings, and then new ones", async () => {
  const sensor = start();
  const [, invite = ""] = await sensor.said(/telemetry\.mts chart (.+)\n/);
  const chart = start("chart", invite);
  await chart.said(/(?:\S+Z \*+ [\d.]+\n){26}/);
  expect(chart.output()).toMatch(/^\S+Z \*{15} 15\.0\n/);
});
