import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./live-configuration.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("a running service sees a changed setting", async () => {
  const service = start();
  const [, invite = ""] = await service.said(/settings\.mts debug (.+)\n/);
  const change = start("debug", invite);
  await service.said(/the log level is debug/);
  expect(await change.ended, change.output()).toBe(0);
});
