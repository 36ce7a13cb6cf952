import { fileURLToPath } from "node:url";
import { afterEach, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./presence.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("nodes see who comes, who changes their status, and who is gone without a word", async () => {
  const ann = start("ann");
  const [, invite = ""] = await ann.said(/node presence\.mts NAME (.+)\n/);
  const bob = start("bob", invite);
  await bob.said(/^ann is available$/m);
  await ann.said(/^bob is available$/m);
  bob.type("at lunch");
  await ann.said(/^bob is at lunch$/m);
  bob.kill();
  await ann.said(/^bob has left$/m);
});
