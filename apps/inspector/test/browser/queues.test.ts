import type { Page } from "playwright";
import { beforeAll, describe, expect, it } from "vitest";
import { act, flawsOf, untilState, useShop } from "./shop-rig.ts";

const shop = useShop();

beforeAll(() =>
  shop.tell(
    "mails 40",
    "mails 30 example.org",
    "mails 3 example.com recipt",
    "webhook https://partner.example/hook",
    "payment -500",
  ),
);

const tab = (page: Page, name: string) =>
  page.getByRole("list", { name: "Tabs" }).getByRole("link", { name, exact: true });
const jobLinks = (page: Page) => page.getByRole("region", { name: "Jobs" }).getByRole("link");

describe("the overview of a shop", () => {
  it("shows its queues and why jobs fail, and nothing about what it does not use", async () => {
    const page = await shop.open();
    await page.getByRole("link", { name: /^30 jobs Error: connect ECONNREFUSED/ }).waitFor();
    await page
      .getByRole("link", { name: /^retrying .*503 Service Unavailable webhooks/ })
      .waitFor();
    await page.getByText("The queue mails has dead letters").waitFor();
    expect(await page.locator("figcaption span").allTextContents()).toEqual([
      "Throughput",
      "Backlog",
      "Oldest waiting job",
      "Failures",
    ]);
    expect(await page.locator("main").textContent()).not.toMatch(
      /Subscriptions|Commits|Function calls|groups? healthy|mosaik queue|\b[\da-f]{8}\b/,
    );
    expect(await flawsOf(page, "shop-overview")).toEqual([]);
  });

  it("leads by keyboard, in two steps, to the attempts of a job with the commonest error", async () => {
    const page = await shop.open();
    await page.getByRole("link", { name: /^30 jobs/ }).press("Enter");
    await jobLinks(page).first().waitFor();
    expect(await flawsOf(page, "queue")).toEqual([]);
    await jobLinks(page).first().press("Enter");
    await page
      .getByRole("region", { name: "Why it failed" })
      .getByText("10.0.7.3:587")
      .first()
      .waitFor();
    expect(await page.evaluate(() => document.activeElement?.textContent)).toMatch(/^welcome-\d+$/);
    await expect.poll(() => page.title()).toMatch(/^welcome-\d+ · mosaik$/);
    const attempts = page.getByRole("list", { name: "Attempts" }).getByRole("listitem");
    expect(await attempts.allTextContents()).toEqual(
      [3, 2, 1].map((attempt) =>
        expect.stringMatching(`^#${attempt}failedworker-\\d.*ECONNREFUSED`),
      ),
    );
    expect(await flawsOf(page, "job")).toEqual([]);
    await page.reload();
    await untilState(page, "failed");
  });

  it("links the dead letters of a consumer group to where they can be retried", async () => {
    const page = await shop.open();
    const problem = page
      .getByRole("listitem")
      .filter({ hasText: "ledger of payments has dead letters" });
    await problem.getByRole("link", { name: "See the failed jobs" }).click();
    await jobLinks(page).click();
    await page.getByText("PermanentError: the ledger takes no refunds").first().waitFor();
    await page.getByRole("region", { name: "Value" }).getByText("-500").waitFor();
    await shop.tell("fix ledger");
    await act(page, "Retry job");
    await page.getByText("The event was handled").waitFor();
  });
});

describe("a queue", () => {
  it("pages through its jobs, finds one by its id, and lists its workers and schedules", async () => {
    const page = await shop.open("?s=queues&sel=mails");
    await tab(page, "Completed 40").click();
    await expect.poll(() => jobLinks(page).count()).toBe(25);
    await page.getByRole("button", { name: "Next page" }).click();
    await expect.poll(() => jobLinks(page).count()).toBe(15);
    await page.getByRole("searchbox", { name: "Find a job by its id" }).fill("recipt-");
    await expect
      .poll(() => jobLinks(page).allTextContents())
      .toEqual(["recipt-71", "recipt-72", "recipt-73"]);
    await tab(page, "Workers 2").click();
    await page.getByRole("link", { name: "worker-2" }).waitFor();
    await tab(page, "Schedules 1").click();
    await page.getByRole("row", { name: /digest 0 7 \* \* \* in Europe\/Berlin/ }).waitFor();
    expect(await flawsOf(page, "queue-schedules")).toEqual([]);
  });

  it("retries only the jobs with one error, which wait while it is paused, and removes the others", async () => {
    const page = await shop.open("?s=queues&sel=mails&tab=failed");
    await shop.tell("fix smtp");
    await act(page, "Pause queue");
    await page.getByRole("link", { name: /^30 jobs/ }).click();
    expect(await act(page, "Retry all of these")).toContain("30 failed jobs with the error");
    await page.getByText("Retried 30 jobs.").waitFor();
    await tab(page, "Waiting 30").waitFor();
    await page.getByText("No failed job has this error any more.").waitFor();
    await expect
      .poll(() => page.getByRole("button", { name: /^(Retry|Remove) all/ }).count())
      .toBe(0);
    await act(page, "Resume queue");
    await tab(page, "Completed 70").waitFor();
    await tab(page, "Failed 3").click();
    expect(await act(page, "Remove all failed jobs")).toContain("discards 3 failed jobs");
    await page.getByText("Removed 3 jobs.").waitFor();
    await tab(page, "Failed 0").waitFor();
  });

  it("says why attempts fail before there is a dead letter, and such a job can be run at once, cancelled and removed", async () => {
    const page = await shop.open("?s=queues&sel=webhooks");
    await page.getByRole("link", { name: "See a job that will run again" }).click();
    await page.getByRole("region", { name: "Why its last attempt failed" }).waitFor();
    await act(page, "Run job now");
    await page
      .getByRole("list", { name: "Attempts" })
      .getByText(/^#2failed/)
      .waitFor();
    await act(page, "Cancel job");
    await untilState(page, "cancelled");
    await act(page, "Remove job");
    await page.getByText("There are no cancelled jobs.").waitFor();
  });
});

describe("the text of a job", () => {
  it("is shown as text, wherever it stands and however long it is", async () => {
    const text = '<img src=x onerror="alert(1)">\u202e&?#/';
    await shop.tell(`text ${encodeURIComponent(text)} 3000`);
    const page = await shop.open("?s=queues&sel=imports&tab=failed");
    await jobLinks(page).waitFor();
    expect(await flawsOf(page, "hostile-queue")).toEqual([]);
    await jobLinks(page).click();
    await page.getByRole("heading", { name: '<img src=x onerror="alert(1)">‹202e›&?#/' }).waitFor();
    await page.getByRole("button", { name: "Show more of the value" }).waitFor();
    expect(await flawsOf(page, "hostile-job")).toEqual([]);
    await page.getByRole("button", { name: "Show more of the value" }).click();
    const value = page.getByRole("region", { name: "Value" });
    await expect.poll(async () => (await value.textContent())?.split("<img").length).toBe(3_001);
    expect(await page.locator("main img").count()).toBe(0);
    expect(await page.locator("main").textContent()).not.toContain("\u202e");
  });
});

describe("the search", () => {
  it("finds a job from any screen, which says when it was added and what it waits for", async () => {
    await shop.tell("order order-7", "order order-71");
    const page = await shop.open("?s=queues&sel=orders&tab=sleeping");
    await page.getByRole("row", { name: /^order-7 .*the signal “approval” until/ }).waitFor();
    expect(await flawsOf(page, "sleeping")).toEqual([]);
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByRole("heading", { name: "Overview" }).waitFor();
    await page.getByRole("searchbox", { name: "Search" }).fill("order-7");
    const found = page.getByRole("link", { name: "order-7 in orders" });
    await found.waitFor();
    expect(await flawsOf(page, "search")).toEqual([]);
    await found.press("Enter");
    await page.getByText(/^Added.*Waits forthe signal “approval” until/).waitFor();
    expect(await flawsOf(page, "sleeping-job")).toEqual([]);
  });

  it("finds the jobs of a key, whose dead letters can be retried alone", async () => {
    await shop.tell("refusal ann 401", "refusal bob 404", "refusal ann 500");
    const page = await shop.open("?s=queues&sel=imports&tab=failed");
    for (const status of [401, 404, 500])
      await page.getByRole("link", { name: new RegExp(`^1 job .*answered ${status}`) }).waitFor();
    await page.getByRole("searchbox", { name: "Search" }).fill("ann");
    await page.getByRole("link", { name: "The jobs with this key in imports" }).click();
    await expect.poll(() => jobLinks(page).count()).toBe(2);
    expect(await flawsOf(page, "key")).toEqual([]);
    await act(page, "Retry the failed jobs of this key");
    await page.getByText("Retried 2 jobs.").waitFor();
  });
});
