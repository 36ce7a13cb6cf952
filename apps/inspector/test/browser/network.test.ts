import { describe, expect, it } from "vitest";
import { useNetwork } from "./rig.ts";

const network = useNetwork();

describe("what happens in the network", () => {
  it("is seen in the page", async () => {
    const { page, faults } = await network.join("?s=overview");
    const verdict = page.getByTestId("verdict");
    await verdict.filter({ hasText: "9 nodes" }).waitFor();
    await page.locator("main").getByText("aggregator").first().waitFor();
    await network.tell("close sensor-2");
    await verdict.filter({ hasText: "8 nodes" }).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("a leader hands over after a confirmation, and the page shows the other one", async () => {
    const { page, faults } = await network.join("?s=groups");
    await page.getByRole("link", { name: "ledger" }).click();
    const leader = page.getByTestId("leader");
    await leader.filter({ hasText: "aggregator" }).waitFor();
    await page.getByText("Command latency").waitFor();
    const was = await leader.textContent();
    await page.getByRole("button", { name: "Transfer leadership" }).first().click();
    await page.getByRole("button", { name: /^Yes, / }).click();
    await leader.filter({ hasNotText: was ?? "", hasText: "aggregator" }).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("a job is shown with the stack of its error to an onlooker, who cannot change it", async () => {
    const { page, faults } = await network.join("?s=queues&sel=repairs&job=fence", "onlooker");
    const why = page.getByRole("region", { name: "Why it failed" });
    await why.getByText("Stack", { exact: true }).click();
    await why
      .locator(".frames")
      .getByText(/cluster\.ts/)
      .first()
      .waitFor();
    for (const name of ["Retry job", "Remove job"])
      expect(await page.getByRole("button", { name }).isDisabled()).toBe(true);
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("an item that passed is published again, changed, and passes", async () => {
    const { page, faults } = await network.join("?s=streams");
    await page.getByRole("link", { name: "readings" }).click();
    await page
      .getByRole("button", { name: /^Use as template:/ })
      .first()
      .click();
    const draft = page.getByRole("textbox", { name: "As JSON" });
    const drafted = async () => JSON.parse(await draft.inputValue());
    await expect.poll(drafted).toMatchObject({ n: expect.any(Number) });
    await draft.fill('{"n":424242,"celsius":-7}');
    await page.getByRole("textbox", { name: "Only items" }).fill("n == 424242 && celsius < 0");
    const items = page.getByRole("list", { name: "Items, newest first" });
    const passed = items.getByText("424242").first();
    // A sample takes the first of the items that go together: it may pass over this one.
    for (let attempt = 0; attempt < 10 && !(await passed.isVisible()); attempt++) {
      await page.getByRole("button", { name: "Send an item" }).first().click();
      await page.getByRole("button", { name: /^Yes, / }).click();
      await page.getByRole("status").filter({ hasText: "sent" }).waitFor();
      await passed.waitFor({ timeout: 2_000 }).catch(() => {}); // then once more
    }
    await page.getByRole("combobox", { name: /^As/ }).selectOption("tree");
    await items.locator(".tree .number").filter({ hasText: "-7" }).first().waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("a node in the topology leads to its screen, which explains its connection to another node", async () => {
    const { page, faults } = await network.join("?s=topology");
    await page.getByRole("link", { name: "sensor-1" }).first().click();
    const why = page.getByRole("region", { name: "Why is it not connected?" });
    await why.getByRole("combobox").selectOption({ label: "sensor-3" });
    await why.getByRole("listitem").first().waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
