import { once } from "node:events";
import { join } from "node:path";
import type { Page } from "playwright";
import { expect, it, onTestFinished } from "vitest";
import { graphOf, readablePx, smallestNameOf } from "./graph.ts";
import { isPictured, picture, startProgram, startServer, useRig } from "./rig.ts";

const rig = useRig();
const patiently = { timeout: 90_000, interval: 250 };

/** The cell of a table's first row in the column with a title. */
const cellOf = (page: Page, table: string, title: string): Promise<string | null> =>
  page
    .getByRole("region", { name: table })
    .locator(`td[data-title="${title}"]`)
    .first()
    .textContent();

async function pictures(page: Page, name: string): Promise<void> {
  if (!isPictured) return;
  for (const width of [390, 1_360]) {
    for (const colorScheme of ["dark", "light"] as const) {
      await page.setViewportSize({ width, height: 900 });
      await page.emulateMedia({ colorScheme });
      await picture(page, `rates-${name}-${width}-${colorScheme}`);
    }
  }
}

/** Starts the program of a network, and opens the inspector on it. `ask` sends the program a line and returns its counts. */
async function inspect<Counted extends string>(network: string, query = "") {
  const { child, lines } = startProgram(join(import.meta.dirname, `${network}-network.ts`), []);
  onTestFinished(() => void child.kill("SIGKILL"));
  const answer = async () => JSON.parse(String((await once(lines, "line"))[0]));
  const ask = (line: string): Promise<Record<Counted | "seconds", number>> => {
    child.stdin.write(`${line}\n`);
    return answer();
  };
  const { seeds } = await answer();
  const server = await startServer(["--network", network, "--seed", seeds[0]]);
  onTestFinished(() => void server.child.kill("SIGKILL"));
  const { page, faults } = await rig.open(`${server.url}${query}`);
  onTestFinished(() => page.context().close());
  const go = (name: string) => page.getByRole("navigation").getByRole("link", { name }).click();
  return { page, faults, ask, go };
}

it("rates, failures and metrics agree with what the programs have counted", async () => {
  const { page, faults, ask, go } = await inspect<"calls" | "failed">(
    "rates",
    "?s=topology&role=server",
  );

  await page.getByText("Filter: the role “server”").waitFor();
  await pictures(page, "topology");
  await page.getByRole("button", { name: "Clear the filter" }).click();
  await page.getByText("Filter: the role").waitFor({ state: "detached" });
  expect(page.url()).not.toContain("role");

  // The slow stream must read the same at every look for longer than the time between its items.
  await go("Streams");
  let wrongAt = Date.now();
  const rightForMs = async (): Promise<number> => {
    if ((await cellOf(page, "Streams", "Produced")) !== "0.1/s") wrongAt = Date.now();
    return Date.now() - wrongAt;
  };
  await expect.poll(rightForMs, patiently).toBeGreaterThan(11_000);

  await go("Metrics");
  const nowOf = async (node: string): Promise<number> =>
    Number(await page.getByRole("row", { name: node }).getByRole("cell").first().textContent());
  const choose = (name: string) =>
    page.getByRole("combobox", { name: "Metric" }).selectOption(name);
  await choose("mosaik_function_failed_total");
  await page.getByRole("columnheader", { name: "Now, calls per second" }).waitFor();
  const running = await ask("count");
  expect(await nowOf("server")).toBeCloseTo(running.failed / running.seconds, 0);
  await choose("mosaik_function_call_seconds");
  await page.getByRole("columnheader", { name: "Median, seconds" }).waitFor();
  expect(await nowOf("client")).toBeGreaterThan(0);
  expect(await nowOf("client")).toBeLessThan(1);
  await pictures(page, "metrics");

  await go("Functions");
  await page.getByRole("link", { name: "quote" }).click();
  for (const side of ["Served by", "Called by"]) {
    await page.getByRole("heading", { name: side }).waitFor();
    const shown = Number.parseFloat((await cellOf(page, side, "Calls")) ?? "");
    expect(Math.abs(shown - running.calls / running.seconds)).toBeLessThan(3);
    expect(await cellOf(page, side, "Failed")).toBe("5 %");
  }
  await page.getByText("the handler threw").waitFor();
  await pictures(page, "function");

  const { calls, failed } = await ask("stop");
  await expect.poll(() => cellOf(page, "Served by", "Calls"), patiently).toBe("0.0/s");
  expect(await cellOf(page, "Served by", "Calls so far")).toBe(calls.toLocaleString("en"));
  for (const side of ["Served by", "Called by"])
    expect(await cellOf(page, side, "Failures so far")).toBe(String(failed));
  expect(faults).toEqual([]);
});

it("a steady flow that two nodes share has its rate on every screen, and can be read on a phone", async () => {
  const { page, faults, ask, go } = await inspect<"calls" | "reports">("shared-rates");
  const graph = graphOf(page);
  await graph.getByText("display-1").waitFor();
  await graph.getByText("converter × 2").waitFor();
  await expect.poll(() => graph.locator(".rate").count(), patiently).toBe(4);
  await page.setViewportSize({ width: 390, height: 664 });
  await expect
    .poll(() => smallestNameOf(page), { timeout: 10_000 })
    .toBeGreaterThanOrEqual(readablePx);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  await graph.scrollIntoViewIfNeeded();
  await pictures(page, "start");
  await page.setViewportSize({ width: 1_360, height: 900 });

  const before = await ask("call");
  const firstChangeAt = Date.now() + 12_000;
  /**
   * Expects that some figures stay at the rate that the programs count. A machine that stalls does change the rate for
   * a moment, so the time begins anew then. Rates with spans of their own go wrong when the caller changes handlers.
   */
  async function expectSteady(
    forMs: number,
    read: () => Promise<(string | null)[]>,
  ): Promise<void> {
    let rightSince = Date.now();
    const look = async () => {
      const [shown, now] = await Promise.all([read(), ask("count")]);
      const counted = [now.calls - before.calls, now.reports - before.reports].map(
        (count) => count / (now.seconds - before.seconds),
      );
      const isRight = shown.every((text) =>
        counted.every((rate) => Math.abs(Number.parseFloat(text ?? "") - rate) < 0.75),
      );
      if (!isRight) rightSince = Date.now();
      return { shown, counted, isSteady: Date.now() - rightSince > forMs };
    };
    await expect.poll(look, patiently).toSatisfy(({ isSteady }) => isSteady);
  }
  const arrow = (verb: string) => graph.locator(".caption", { hasText: verb }).locator(".rate");
  const figure = page
    .locator(".figures > div", { hasText: "Function calls" })
    .locator("dd")
    .first();
  for (const verb of ["calls", "serves"]) await arrow(verb).waitFor();
  const rateOf = async (verb: string) =>
    Number.parseFloat((await arrow(verb).allTextContents()).join());
  // A wrong sum becomes steady too, once the page knows both handlers. So from the first change of handler on, it must
  // also agree with the caller's figure, which a stall changes alike.
  const gaps: number[] = [];
  await expectSteady(16_000, async () => {
    const rates = await graph.locator(".rate").allTextContents();
    const [calls, serves] = await Promise.all([rateOf("calls"), rateOf("serves")]);
    if (Date.now() > firstChangeAt) gaps.push(Math.abs(calls - serves));
    return [...rates, await figure.textContent()];
  });
  expect(gaps.filter((gap) => gap > 3)).toEqual([]);
  await go("Streams");
  await expectSteady(1_000, async () => [
    await page
      .getByRole("row", { name: "reports" })
      .locator('[data-title="Produced"]')
      .textContent(),
  ]);
  await go("Functions");
  await expectSteady(1_000, async () => [await cellOf(page, "Functions", "Calls")]);

  await page.getByRole("link", { name: "price" }).click();
  await ask("throw");
  await page.getByText("so it goes on calling them").waitFor();
  expect(await cellOf(page, "Called by", "Sends no calls to")).toBe("–");
  expect(faults).toEqual([]);
});
