// `pnpm sim`. Progress goes to stderr, and the last line of stdout is the result as JSON.
// Nothing is imported up front, because `raft` plants its bugs in the sources while they are loaded.

/** The simulations that have a harness and options of their own. */
const separate: Readonly<Record<string, string>> = {
  raft: "../../../packages/groups/test/sim/main.ts",
  plant: "../../../packages/cli/test/plant/main.ts",
  sweep: "./sweep/main.ts",
};

const [name = "", ...args] = process.argv.slice(2);
if (separate[name] !== undefined) await import(separate[name]);
else {
  const { runScenario } = await import("./run-scenario.ts");
  process.exitCode = await runScenario(name, args, Object.keys(separate));
}
