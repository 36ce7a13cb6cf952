import { expect, test } from "vitest";
import type { SeedRequest } from "./seed-process.ts";
import { sweep } from "./sweep.ts";

test("a sweep shares its time equally, reports a failure at once, and names the faults that never occurred", async () => {
  let nowMs = 0;
  const reported: string[] = [];
  const run = async ({ name, seed }: SeedRequest) => {
    nowMs += name === "cheap" ? 1 : 10;
    return { problem: name === "costly" && seed === 7 ? "lost" : undefined, faults: ["kill"] };
  };
  const report = await sweep({
    targets: ["cheap", "costly"].map((name) => ({
      name,
      faults: ["kill", "wipe"],
      replayCommand: (seed) => `${name} ${seed}`,
    })),
    from: 7,
    ms: 100,
    runners: [run],
    nowMs: () => nowMs,
    onFailure: (command, problem) => reported.push(`${command}: ${problem} at ${nowMs}`),
  });
  expect(report).toEqual({
    seeds: { cheap: 50, costly: 5 },
    failures: ["costly 7"],
    missedFaults: ["wipe"],
  });
  expect(reported).toEqual(["costly 7: lost at 11"]);
});
