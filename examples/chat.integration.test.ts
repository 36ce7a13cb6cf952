import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./chat.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("a line that one types is read by the other, both ways", async () => {
  const ann = start("ann", "kitchen");
  const [, invite = ""] = await ann.said(/node chat\.mts NAME kitchen (.+)\n/);
  const bob = start("bob", "kitchen", invite);
  await Promise.all([ann, bob].map((one) => one.said(/you are in the room kitchen/)));
  ann.type("hello");
  await bob.said(/^ann: hello$/m);
  bob.type("hello, ann");
  await ann.said(/^bob: hello, ann$/m);
  expect(ann.output()).not.toContain("ann: hello");
});
