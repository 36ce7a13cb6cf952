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

const faultsOf = (output: string): number =>
  JSON.parse(output.trimEnd().split("\n").at(-1) ?? "").injections;

/** Many seeds show the bug before their first fault, which leaves nothing to shrink. */
function shrinkFirstWithFaults(from: number): string {
  expect(from, "a seed shows the bug after a fault").toBeLessThan(200);
  const { seed } = JSON.parse(withBug("7", "--from", `${from}`, "--seeds", "50"));
  const report = withBug("7", "--seed", `${seed}`, "--shrink");
  return faultsOf(report) > 0 ? report : shrinkFirstWithFaults(seed + 1);
}

describe("the simulation of a deployment", () => {
  it("finds a bug that its command line plants", () => {
    expect(withBug("7", "--from", "16", "--seeds", "50")).toContain(
      "a committed entry is never cut",
    );
  });

  // Shrinking is a tool for debugging. The test above checks on every change that the bug is found.
  it("shrinks the run", { tags: "nightly" }, () => {
    const report = shrinkFirstWithFaults(16);
    expect(report).toContain("a committed entry is never cut");
    const [, plan = ""] = /for regressions.ts: (.*),/.exec(report) ?? [];
    const shrunk = withBug("7", "--plan", plan);
    expect(shrunk).toContain("a committed entry is never cut");
    expect(faultsOf(shrunk)).toBeLessThan(faultsOf(report));
  });
});
