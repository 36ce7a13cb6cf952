import type { CDPSession, Page } from "playwright";
import { beforeEach, describe, expect, it } from "vitest";
import { freeze } from "../../../../tooling/scripts/browser/freeze.ts";
import { useNetwork } from "./rig.ts";

const network = useNetwork();
let page: Page;
let faults: readonly string[];
let cdp: CDPSession;

beforeEach(async () => {
  ({ page, faults } = await network.join("?s=overview", "onlooker"));
  cdp = await page.context().newCDPSession(page);
  await shows(page, "9 nodes");
  return async () => {
    expect(faults).toEqual([]);
    await page.context().close();
  };
});

/** Waits until a page's verdict contains this text. The page may show older verdicts until then. */
const shows = (where: Page, verdict: string): Promise<void> =>
  expect
    .poll(() => where.getByTestId("verdict").textContent(), { timeout: 120_000, interval: 200 })
    .toContain(verdict);
const state = (where: Page, text: string): Promise<void> =>
  where.locator(".where .state").filter({ hasText: text }).waitFor({ timeout: 120_000 });

const lost = "This page has lost its server.";

describe("the inspector", () => {
  it("says when it is cut off, keeps its last data, and catches up after a change of network or a frozen tab", async () => {
    const frozen = await network.join("?s=overview");
    await shows(frozen.page, "9 nodes");
    const thaw = await freeze(frozen.page);
    const fast = { latency: 0, downloadThroughput: -1, uploadThroughput: -1 };
    const visit = async (letter: string): Promise<void> => {
      await page.keyboard.press("g");
      await page.keyboard.press(letter);
    };
    // The code of these screens is loaded when they are first shown, which needs the network.
    await visit("t");
    await page.getByRole("heading", { name: "Topology" }).waitFor();
    await visit("k");
    await page.getByRole("heading", { name: "Collections" }).waitFor();
    await visit("l");
    await page.getByText("No event logs").waitFor();
    await visit("m");
    await page.getByText("Copy PromQL").first().waitFor();
    await visit("o");
    await cdp.send("Network.enable");
    await cdp.send("Network.emulateNetworkConditions", { ...fast, offline: true });
    await page.getByText(lost).waitFor({ timeout: 120_000 }); // after five seconds without a message from the server
    await state(page, "server lost");
    await network.tell("close sensor-3");
    await shows(page, "unknown");
    await page.locator(".roles li", { hasText: "sensor" }).getByText("3 / 3").waitFor();
    for (const letter of ["t", "n", "g", "s", "k", "e", "l", "m", "o"]) {
      await visit(letter);
      await page.locator("main").getByText(lost).waitFor();
    }
    const mobile = { latency: 120, downloadThroughput: 200_000, uploadThroughput: 100_000 };
    const connectionType = "cellular4g";
    await cdp.send("Network.emulateNetworkConditions", {
      ...mobile,
      offline: false,
      connectionType,
    });
    expect(await thaw()).toBeGreaterThan(6_000);
    for (const each of [page, frozen.page]) {
      await state(each, "connected");
      await shows(each, "8 nodes");
    }
    await page.getByText(lost).waitFor({ state: "detached" });
    await network.tell("start sensor-3");
    for (const each of [page, frozen.page]) await shows(each, "9 nodes");
    expect(frozen.faults).toEqual([]);
    await frozen.page.context().close();
  });

  // `mounted.test.ts` and `queues.test.ts` also reload their pages.
  it("shows the network again after a reload", { tags: "nightly" }, async () => {
    await page.reload();
    await shows(page, "9 nodes");
    await page.locator("main").getByText("aggregator").first().waitFor();
  });

  // The CLI's `inspector.integration.test.ts` checks that pages share a server, and `network.test.ts` that a departure is shown.
  it("works beside a duplicate tab, and after that tab has closed", {
    tags: "nightly",
  }, async () => {
    const twin = await page.context().newPage();
    await twin.goto(page.url());
    await shows(twin, "9 nodes, 1 group healthy");
    await twin.close();
    await network.tell("close sensor-3");
    await shows(page, "8 nodes, 1 group healthy");
    await network.tell("start sensor-3");
  });
});
