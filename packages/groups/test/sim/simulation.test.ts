import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { withSources } from "../plant.ts";
import { regressions } from "./regressions.ts";
import { Simulation } from "./simulation.ts";

/** Runs the command line with a planted bug. */
function withBug(name: string, ...options: readonly string[]): string {
  const program = fileURLToPath(new URL("main.ts", import.meta.url));
  const args = ["--conditions=mosaik-source", program, "--planted", name, ...options];
  return spawnSync(process.execPath, args, { encoding: "utf8", env: withSources() }).stdout;
}

describe("the simulation of a deployment", () => {
  it("has no violation in a few seeds, nor in earlier regressions", async () => {
    const seeds = Array.from({ length: 6 }, (_, seed) => ({ seed }));
    for (const plan of [...regressions, ...seeds]) {
      const { violation } = await new Simulation(plan).run();
      expect({ plan, violation }).toEqual({ plan, violation: undefined });
    }
  });

  it("gives the same run for the same seed", async () => {
    const first = await new Simulation({ seed: 7 }).run();
    const second = await new Simulation({ seed: 7 }).run();
    expect(second.traceHash).toBe(first.traceHash);
  });

  it("finds a planted bug, and shrinks the run", () => {
    // Earlier seeds show it before their first fault, which leaves nothing to shrink.
    const { seed, violation } = JSON.parse(withBug("7", "--from", "5", "--seeds", "20"));
    expect(violation).toContain("a committed entry is never cut");
    const report = withBug("7", "--seed", `${seed}`, "--shrink");
    const [, plan = ""] = /for regressions.ts: (.*),/.exec(report) ?? [];
    const shrunk = withBug("7", "--plan", plan);
    expect(shrunk).toContain("a committed entry is never cut");
    const faultsOf = (output: string): number =>
      JSON.parse(output.trimEnd().split("\n").at(-1) ?? "").injections;
    expect(faultsOf(shrunk)).toBeLessThan(faultsOf(report));
  });
});
