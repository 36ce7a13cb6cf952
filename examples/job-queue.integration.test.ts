import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./job-queue.ts", import.meta.url));

afterEach(killExamples);

test("the office gets its reports though a worker is killed in the middle of one", async () => {
  const office = startExample(file, []);
  const [, args = ""] = await office.said(/node jobs\.mts (.+)\n/);
  const first = startExample(file, args.split(" "));
  await first.said(/writing the report for January, attempt 1\n/);
  first.kill();
  const second = startExample(file, args.split(" "));
  await second.said(/writing the report for January, attempt 2\n/);
  expect(await office.ended, office.output()).toBe(0);
  expect(office.output().match(/^the report for .*/gm)).toHaveLength(3);
});
