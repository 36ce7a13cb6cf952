import type { Page } from "playwright";
import { describe, expect, it } from "vitest";
import { act, flawsOf, untilState, useShop } from "./shop-rig.ts";

const shop = useShop();

/** The rows of a list that match a pattern. */
const rows = (page: Page, name: string, pattern: RegExp) =>
  page.getByRole("list", { name }).getByRole("listitem").filter({ hasText: pattern });
const step = (page: Page, pattern: RegExp) => rows(page, "Timeline", pattern);

describe("a workflow", () => {
  it("is shown as a timeline, leads to its child and back, and continues after a signal", async () => {
    await shop.tell("order order-7");
    const page = await shop.open("?s=queues&sel=orders&tab=sleeping");
    await page.getByRole("link", { name: "order-7" }).click();
    await step(page, /approval signalwaiting.*until/).waitFor();
    expect(await step(page, /./).allTextContents()).toEqual([
      expect.stringMatching(/^reserve stepcompleted/),
      expect.stringMatching(/^charge stepcompleted.*receipt: "R-4815", cents: 4900n/),
      expect.stringMatching(/^mail stepfailed.*2 attempts.*the mailbox is full/),
      expect.stringMatching(/^cooling-off sleepcompleted/),
      expect.stringMatching(/^label childcompleted.* in labels"a label for the lamp"/),
      expect.stringMatching(/^approval signalwaiting/),
    ]);
    await rows(page, "Signals", /^approvalawaited/).waitFor();
    // The handler has caught the error of the step "mail", so it is not a reason for anything.
    expect(await page.getByRole("region", { name: /^Why/ }).count()).toBe(0);
    expect(await flawsOf(page, "workflow")).toEqual([]);
    await step(page, /^mail/).locator("summary").first().click();
    await step(page, /^mail/)
      .getByText(/shop\.ts/)
      .first()
      .waitFor();

    await page.getByRole("link", { name: /in labels$/ }).click();
    await page.getByRole("link", { name: "order-7 in orders" }).click();
    const name = page.getByRole("textbox", { name: "Name of the signal" });
    const value = page.getByRole("textbox", { name: "Value as JSON" });
    await name.fill("aproval");
    await value.fill("yes");
    expect(await act(page, "Send signal")).toContain("never waited for “aproval”");
    await page.getByText("the value is not JSON, so no signal was sent").waitFor();
    await value.fill("true");
    await act(page, "Send signal");
    await rows(page, "Signals", /^aprovalkepttrue/).waitFor();
    await name.fill("approval");
    expect(await act(page, "Send signal")).not.toContain("never waited");
    await step(page, /^ship stepcompleted.*parcel 42/).waitFor();
    await untilState(page, "completed");
  });

  it("is shown again after a lost connection, is compensated when it is cancelled, and can then only be restarted", async () => {
    await shop.tell("order order-8");
    const page = await shop.open("?s=queues&sel=orders&job=order-8");
    await step(page, /approval signalwaiting/).waitFor();
    shop.signalServer("SIGSTOP");
    await page.getByText("This page has lost its server").waitFor();
    shop.signalServer("SIGCONT");
    await page.getByText("This page has lost its server").waitFor({ state: "detached" });
    await act(page, "Cancel job");
    await untilState(page, "cancelled");
    await step(page, /charge compensationcompleted/).waitFor();
    await step(page, /approval signalabandoned/).waitFor();
    await page.getByText("It cannot be retried").waitFor();
    expect(await page.getByRole("button", { name: "Retry job" }).count()).toBe(0);
    expect(await act(page, "Restart job")).toMatch(/discards \d steps: reserve, charge, mail/);
    await step(page, /approval signalwaiting/).waitFor();
    expect(await step(page, /compensation/).count()).toBe(0);
    await page.getByRole("checkbox", { name: /restarts have discarded/ }).check();
    await step(page, /charge compensationcompleted/).waitFor();
  });

  it("names the step, the worker and the root cause of its failure first", async () => {
    await shop.tell("order order-1042 0002");
    const page = await shop.open("?s=queues&sel=orders&job=order-1042");
    await untilState(page, "failed");
    await step(page, /reserve compensationcompleted/).waitFor();
    expect(await page.getByRole("region", { name: "Why it failed" }).textContent()).toMatch(
      /^Why it failed\s*in the step charge on worker-\d\s*Error: connect ECONNREFUSED 10.0.4.12:443\s*at .*shop\.ts.*fetch failed.*could not be charged/s,
    );
    await rows(page, "Log", /the gateway did not answer/)
      .first()
      .waitFor();
    expect(await page.getByRole("region", { name: "Value" }).textContent()).toMatch(
      /items: Map\(1\) \{ "lamp" => 1 \},\n {2}cents: 4900n,.*placedAt: Date\(20/s,
    );
    expect(await flawsOf(page, "failed-workflow")).toEqual([]);

    await page.getByRole("link", { name: "orders", exact: true }).click();
    await page.getByRole("link", { name: /^1 job Error: connect/ }).click();
    await act(page, "Retry all of these");
    await page
      .getByText("Retried 0 jobs. Left out 1 that had changed or can only be restarted")
      .waitFor();
  });

  it("leads to the child with which its failure began, which can be restarted from a step", async () => {
    await shop.tell("order order-9 4242 anvil");
    const page = await shop.open("?s=queues&sel=orders&job=order-9");
    const why = page.getByRole("region", { name: "Why it failed" });
    await why.getByRole("link", { name: /in labels$/ }).click();
    await page.getByRole("link", { name: "order-9 in orders" }).waitFor();
    await why.getByText("PermanentError: no carrier takes 80 kg").first().waitFor();
    await shop.tell("fix carrier");
    await page.getByRole("combobox", { name: "Restart from" }).selectOption("book");
    expect(await act(page, "Restart job")).toContain("discards 1 step: book.");
    await untilState(page, "completed");
    expect(await rows(page, "Log", /weighing/).count()).toBe(1);
  });
});
