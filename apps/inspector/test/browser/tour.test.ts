import type { Page } from "playwright";
import { describe, expect, it } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { findUnclear } from "./clarity.ts";
import { isPictured, picture, useNetwork } from "./rig.ts";

/** A screen: the letter that leads there, or the link on the screen before, and what it must show. */
interface Stop {
  readonly name: string;
  readonly by: { readonly letter: string } | { readonly link: string };
  readonly shows: readonly string[];
}

const at = (letter: string, name: string, ...shows: string[]): Stop => {
  return { name, by: { letter }, shows };
};
const one = (link: string, name: string, ...shows: string[]): Stop => {
  return { name, by: { link }, shows };
};

const stops: readonly Stop[] = [
  at("o", "overview", "9 nodes", "Throughput", "aggregator", "Recent events", "/s"),
  at("t", "topology", "sensor × 3", "readings", "weather.forecast", "replicates", "ledger"),
  at("n", "nodes", "recorder", "Up for"),
  one(
    "aggregator-1",
    "node",
    "Signed entry",
    "summaries",
    "mosaik/keyspace",
    "Round trip",
    "Attempts to connect",
  ),
  at("g", "groups", "ledger", "3 of 3"),
  one("ledger", "group", "Behind leader", "Leaders by term", "add(", "Command latency"),
  at("s", "streams", "readings", "summaries", "json"),
  one("readings", "stream", "climate", "drops the oldest", "left out", "celsius", "As JSON"),
  at("f", "functions", "weather.forecast", "Served by", "/s"),
  one("weather.forecast", "function", "aggregator-2", "sensor-1", "HANDLER_FAILED", "declared"),
  at("d", "storage", "memory only", "aggregator-3"),
  at("x", "locks", "compactor", "aggregator-3"),
  at("h", "schedules", "cleanup", "Europe/Berlin"),
  at("k", "collections", "latest"),
  one("latest", "collection", "aggregator-2", "Changes seen", "TTL in seconds"),
  at("q", "queues", "repairs", "Longest wait", "Why jobs fail"),
  one("repairs", "queue", "the paint is empty", "Retry all failed jobs"),
  one("fence", "job", "Why it failed", "the fence", "recorder"),
  at("e", "events", "joined the network"),
  at("m", "metrics", "Copy PromQL", "by node"),
];

const network = useNetwork();

const themes = ["light", "dark"] as const;

const wide = { width: 1280, height: 800 };
const phone = { width: 390, height: 800 };

/** Tables that are wider than the page, so that their last columns are cut off. */
function cutOff(page: Page): Promise<string[]> {
  return page
    .locator("main .table")
    .evaluateAll((tables) =>
      tables
        .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)
        .map((table) => `the table "${table.getAttribute("aria-label")}" is cut off`),
    );
}

describe("the tour by keyboard", () => {
  it("shows what every screen is for in full width, and axe finds nothing serious in either theme", async () => {
    const { page, faults } = await network.join();
    await page.getByTestId("verdict").filter({ hasText: "9 nodes" }).waitFor();
    await page.getByText(/nodes, 1 group healthy/).waitFor();
    const wrong: string[] = [];
    for (const { name, by, shows } of stops) {
      if ("letter" in by) {
        await page.keyboard.press("g");
        await page.keyboard.press(by.letter);
      } else {
        await page.locator("main").getByRole("link", { name: by.link }).first().focus();
        await page.keyboard.press("Enter");
      }
      for (const text of shows) await page.locator("main").getByText(text).first().waitFor();
      await page.getByText("waiting for the second").waitFor({ state: "detached" });
      if (name === "metrics" && isPictured) await page.waitForTimeout(10_000); // lines, not dots
      wrong.push(...(await findUnclear(page)).map((each) => `${name}: ${each}`));
      for (const [form, size] of Object.entries({ "": wide, "-phone": phone })) {
        await page.setViewportSize(size);
        for (const theme of isPictured ? themes : []) {
          await page.emulateMedia({ colorScheme: theme });
          await picture(page, `${name}${form}-${theme}`);
        }
        wrong.push(...(await cutOff(page)).map((each) => `${name}${form}: ${each}`));
      }
      await page.setViewportSize(wide);
      for (const theme of isPictured ? [] : themes) {
        await page.emulateMedia({ colorScheme: theme });
        wrong.push(...(await findSerious(page, theme)).map((each) => `${name}, ${theme}: ${each}`));
      }
    }
    expect(wrong).toEqual([]);
    expect(faults).toEqual([]);
    await page.context().close();
  });
});

it("paints a chart again when the system or the user changes the theme", async () => {
  const { page } = await network.join();
  await page.getByRole("link", { name: "Metrics" }).click();
  const marker = page.locator(".chart .u-marker").first();
  const color = () => marker.evaluate(({ style }) => style.borderColor);
  const light = await color();
  await page.emulateMedia({ colorScheme: "dark" });
  await expect.poll(color, { timeout: 10_000 }).not.toBe(light);
  await page.getByLabel("Theme").selectOption("light");
  await expect.poll(color, { timeout: 10_000 }).toBe(light);
  await page.context().close();
});
