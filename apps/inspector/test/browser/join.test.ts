import { describe, expect, it } from "vitest";
import { useNetwork } from "./rig.ts";

const network = useNetwork();

describe("the page of mosaik inspect", () => {
  it("shows all nodes", async () => {
    const { page, faults } = await network.join();
    await page.getByTestId("verdict").filter({ hasText: "9 nodes" }).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("says what to do if it has no server", async () => {
    const { page, faults } = await network.open();
    await page.getByRole("alert").getByText("run that again and open its new URL").waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
