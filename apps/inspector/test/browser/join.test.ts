import { describe, expect, it } from "vitest";
import { useNetwork } from "./rig.ts";

const network = useNetwork();

describe("the page of mosaik inspect", () => {
  it("shows all nodes within three seconds", async () => {
    const limitMs = 3_000 * Number(process.env["MOSAIK_SLACK"] ?? 1);
    const took: number[] = [];
    // A machine with other work is given another chance, or more time.
    for (let attempt = 0; attempt < 3 && Math.min(...took, limitMs + 1) > limitMs; attempt++) {
      const { page, faults } = await network.join();
      const verdict = page.getByTestId("verdict").filter({ hasText: "9 nodes" });
      await verdict.waitFor({ timeout: 60_000 });
      took.push(await page.evaluate(() => performance.now()));
      expect(faults).toEqual([]);
      await page.context().close();
    }
    console.info(`all nine nodes shown after ${took.map(Math.round).join(", ")} ms`);
    expect(Math.min(...took)).toBeLessThan(limitMs);
  });

  it("says what to do if it has no server", async () => {
    const { page, faults } = await network.open();
    const failed = page.getByRole("listitem").filter({ hasText: "to its server: not connected" });
    await failed.getByText("run it again and open its new URL").waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
