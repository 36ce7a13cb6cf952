import { expect, test } from "vitest";
import { withSubcommands } from "../src/config/options.ts";
import { processEnvironment } from "../src/environment.ts";
import { completeAdvice } from "../src/output/advice.ts";
import { createProgram } from "../src/program.ts";
import { invoke } from "./invoke.ts";

/** Completes an advice as the command with these arguments would. */
function adviceOf(name: string, args: readonly string[], advice: string): string {
  const environment = processEnvironment(new AbortController().signal);
  const running = withSubcommands(createProgram(environment)).find((one) => one.name() === name);
  running?.parseOptions([...args]);
  running?.setOptionValueWithSource("context", "staging", "MOSAIK_CONTEXT");
  return completeAdvice({ ...environment, runningCommand: () => running }, advice);
}

test.each([
  ["mosaik streams ls", "mosaik streams ls --network shop"],
  [
    "see mosaik doctor, or mosaik status.",
    "see mosaik doctor --network shop, or mosaik status --network shop.",
  ],
  ["run `mosaik doctor` there", "run `mosaik doctor --network shop` there"],
  ["mosaik queues show -- -a 'b -- c'", "mosaik queues show --network shop -- -a 'b -- c'"],
  ["mosaik queues jobs 'mosaik status'", "mosaik queues jobs 'mosaik status' --network shop"],
])("the typed network is added to %s", (advice, completed) => {
  expect(adviceOf("status", ["-n", "shop", "--timeout", "1s"], advice)).toBe(completed);
});

test.each([
  "mosaik explain USAGE",
  "mosaik status -n other",
  "the key 'see mosaik status' is gone",
])("%s stays as it is", (advice) =>
  expect(adviceOf("status", ["-n", "shop"], advice)).toBe(advice),
);

test("secrets become capitals, and the key of a node is not passed on", () => {
  const args = ["-s", "mosaik:abc", "-s", "db:1", "--secret", "hush", "--key-file", "my key"];
  const start = "mosaik doctor --seed INVITE --seed db:1 --secret SECRET";
  expect(adviceOf("status", args, "mosaik doctor")).toBe(`${start} --key-file 'my key'`);
  expect(adviceOf("node", args, "mosaik doctor")).toBe(start);
});

test("the hint of an error is completed", async () => {
  const { err } = await invoke(["top", "--network", "shop"]);
  expect(err).toContain("try: mosaik peers ls --watch --network shop\n");
});
