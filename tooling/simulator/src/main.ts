// `pnpm sim`. Progress goes to stderr, and the last line of stdout is the result as JSON.
// Nothing of the product is imported up front, because bugs are planted in the sources while they are loaded.
import { parseArgs } from "node:util";
import { plant } from "./plant.ts";
import { findBug } from "./planted-bugs.ts";

/** The simulations that have a harness and options of their own. */
const separate: Readonly<Record<string, string>> = {
  raft: "../../../packages/groups/test/sim/main.ts",
  "false-alarms": "../../../packages/cli/test/plant/main.ts",
  sweep: "./sweep/main.ts",
};

const [name = "", ...args] = process.argv.slice(2);
if (separate[name] !== undefined) await import(separate[name]);
else {
  const { bug } = parseArgs({ args, options: { bug: { type: "string" } }, strict: false }).values;
  const checkPlanted = typeof bug === "string" ? plant((await findBug(bug)).patches) : undefined;
  const { runScenario } = await import("./run-scenario.ts");
  process.exitCode = await runScenario(name, args);
  checkPlanted?.(); // some sources are not loaded until a node needs them
}
