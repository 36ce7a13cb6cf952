import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./hello-stream.ts", import.meta.url));
// a port of its own: other tests run the same program
const start = (args: readonly string[]) => startExample(file, args, { MOSAIK_MDNS: "45353" });

afterEach(killExamples);

test("started twice, each process hears five greetings of the other", async () => {
  const processes = [start([]), start([])];
  for (const { said, output } of processes) {
    await said(/(?:[0-9a-f]{8} says \d\n){5}/);
    expect(output().match(/\d(?=\n)/g)).toEqual(["1", "2", "3", "4", "5"]);
  }
});
