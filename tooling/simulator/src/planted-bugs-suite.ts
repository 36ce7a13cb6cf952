import { expect, test } from "vitest";
import { listBugs, problemsWithout, violationWith } from "./hunt.ts";

/** Declares a test for each planted bug that the package in this folder lists. */
export async function plantedBugsSuite(folder: string): Promise<void> {
  for (const listed of await listBugs(folder)) {
    const { scenario, bug } = listed;
    test(`${scenario} catches ${bug.name} in a seed that passes without it`, async () => {
      expect(
        await problemsWithout(listed, bug.seed),
        `the seed fails without the bug: replay it with \`pnpm sim ${scenario} --seed ${bug.seed} --trace\``,
      ).toEqual([]);
      expect(
        await violationWith(listed, bug.seed),
        `seed ${bug.seed} no longer shows the bug: \`pnpm sim planted --bug ${bug.name}\` finds a new seed and writes it down`,
      ).toBeDefined();
    });
  }
}
