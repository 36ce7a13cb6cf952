import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./rate-limiter.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("two nodes allow five requests of a client between them", async () => {
  const first = start();
  const [, invite = ""] = await first.said(/now run: node limiter\.mts (.+)\n/);
  const second = start(invite);
  await second.said(/now run/);
  const outcomes = (first.output() + second.output()).match(/allowed|refused/g);
  expect(outcomes).toEqual([...Array(5).fill("allowed"), "refused"]);
});
