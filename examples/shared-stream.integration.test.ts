import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./shared-stream.ts", import.meta.url));

afterEach(killExamples);

test("all orders are packed though a packer is killed in the middle of one", async () => {
  const shop = startExample(file, []);
  const [, args = ""] = await shop.said(/node orders\.mts (.+)\n/);
  const first = startExample(file, args.split(" "));
  await first.said(/packing order 2 of Ada\n/);
  first.kill();
  const second = startExample(file, args.split(" "));
  await second.said(/packing order 20 of Ada\n/);
  const packed = (text: string) => text.match(/(?<=packing order )\d+/g)?.map(Number) ?? [];
  const all = [...packed(first.output()), ...packed(second.output())];
  expect(new Set(all).size).toBe(20);
});
