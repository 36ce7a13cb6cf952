import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { withSources } from "@mosaik/simulator/plant";
import { describe, expect, it } from "vitest";

/** Runs `pnpm sim raft` with a planted bug. */
function withBug(name: string, ...options: readonly string[]): string {
  const program = fileURLToPath(
    new URL("../../../../tooling/simulator/src/main.ts", import.meta.url),
  );
  const args = ["--conditions=mosaik-source", program, "raft", "--planted", name, ...options];
  return spawnSync(process.execPath, args, { encoding: "utf8", env: withSources() }).stdout;
}

describe("the simulation of a deployment", () => {
  it("finds a planted bug, and shrinks the run", () => {
    // Many seeds show it before their first fault, which leaves nothing to shrink.
    const { seed, violation } = JSON.parse(withBug("7", "--from", "11", "--seeds", "20"));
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
