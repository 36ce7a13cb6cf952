import { describe, expect, it } from "vitest";
import { useRig } from "./rig.ts";

const rig = useRig();

describe("the page of mosaik inspect", () => {
  it("says what to do if it has no server", async () => {
    const { page, faults } = await rig.open();
    await page.getByRole("alert").getByText("run mosaik inspect, and open the new URL").waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
