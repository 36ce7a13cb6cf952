import { expect, test } from "vitest";
import { present } from "../../../packages/mosaik/test/soak/release.ts";
import { next } from "./next-release.ts";
import { upgrade, wholePlan } from "./upgrade.ts";

// Pauses are left to `pnpm upgrade-test`: a machine full of tests lets data nodes wait, and elect new leaders.
test("an upgrade to a release with other rules breaks no promise, despite crashes and rollbacks", async () => {
  const report = await upgrade({ from: present, to: next, plan: wholePlan, loadMs: 2_000 });
  expect(report.violations).toEqual([]);
  expect(report.steps).toHaveLength(wholePlan.length);
}, 900_000);
