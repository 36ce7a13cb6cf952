import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./nearby-service.ts", import.meta.url));

afterEach(killExamples);

test("the server of the own zone answers, and that of another one when it is gone", async () => {
  const far = startExample(file, []);
  const [, invite = ""] = await far.said(/node rates\.mts ask b (.+)\n/);
  const near = startExample(file, ["serve", "b", invite]);
  const asking = startExample(file, ["ask", "b", invite]);
  await asking.said(/(1\.08 USD, says zone b\n){5}/);
  near.kill();
  const [text] = await asking.said(/(.+ zone b\n){5,}.+ zone a\n/);
  expect(text).toContain("1.08 USD, says zone a");
});
