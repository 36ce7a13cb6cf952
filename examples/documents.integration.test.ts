import { fileURLToPath } from "node:url";
import { afterEach, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./documents.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("notes that several people write are the same everywhere, also for latecomers", async () => {
  const ann = start();
  const [, invite = ""] = await ann.said(/node notes\.mts (.+)\n/);
  ann.type("milk");
  const bob = start(invite);
  await bob.said(/1 lines, the last one: milk/);
  bob.type("bread");
  await ann.said(/2 lines, the last one: bread/);
});
