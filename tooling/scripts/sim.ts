// `pnpm sim <what> [options]` runs a seeded simulation. CONTRIBUTING.md describes the options.
const simulations: Readonly<Record<string, string>> = {
  data: "../../packages/mosaik/test/model/main.ts",
  groups: "../../packages/groups/test/sim/main.ts",
  queue: "../../packages/store/src/jobs/queue/simulation/main.ts",
  quota: "../../packages/mosaik/test/quota/main.ts",
  streams: "../../packages/store/src/history/simulation/main.ts",
  topics: "../../packages/streams/src/topics/simulation/main.ts",
  verdict: "../../packages/cli/test/plant/main.ts",
  workflows: "../../packages/store/src/jobs/workflow/simulation/main.ts",
};

const [what = ""] = process.argv.slice(2);
const path = simulations[what];
if (path === undefined) {
  process.stderr.write(`usage: pnpm sim ${Object.keys(simulations).join("|")} [options]\n`);
  process.exitCode = 2;
} else await import(path);
