import { once } from "node:events";
import { join } from "node:path";
import type { Page } from "playwright";
import { expect, it, onTestFinished } from "vitest";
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

it("rates, failures and metrics agree with what the programs have counted", async () => {
  const { child, lines } = startProgram(join(import.meta.dirname, "rates-network.ts"), []);
  onTestFinished(() => void child.kill("SIGKILL"));
  const answer = async () => JSON.parse(String((await once(lines, "line"))[0]));
  const ask = (line: string): Promise<{ calls: number; failed: number; seconds: number }> => {
    child.stdin.write(`${line}\n`);
    return answer();
  };
  const { seeds } = await answer();
  const server = await startServer(["--network", "rates", "--seed", seeds[0]]);
  onTestFinished(() => void server.child.kill("SIGKILL"));
  const { page, faults } = await rig.open(`${server.url}?s=topology&role=server`);
  onTestFinished(() => page.context().close());
  const go = (name: string) => page.getByRole("navigation").getByRole("link", { name }).click();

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
