import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./price-service.ts", import.meta.url));

afterEach(killExamples);

test("one process asks another for prices, and learns what it does not have", async () => {
  const service = startExample(file, []);
  const [, invite = ""] = await service.said(/now run: node prices\.mts nail (.+)\n/);
  const answers = ["nail", "hammer"].map(async (sku) => {
    const client = startExample(file, [sku, invite]);
    expect(await client.ended, client.output()).toBe(0);
    return client.output();
  });
  expect(await Promise.all(answers)).toEqual(["a nail costs 3 cents\n", "there is no hammer\n"]);
});
