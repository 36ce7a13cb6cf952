import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import type { Page } from "playwright";
import { beforeAll, describe, expect, it } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { home, picture, type Server, startProgram, startServer, useRig } from "./rig.ts";

const rig = useRig();
let server: Server;
let order: (id: string) => void;

beforeAll(async () => {
  const key = crypto.getRandomValues(new Uint8Array(32));
  writeFileSync(join(home, "shop.key"), encodeHex(key));
  const shop = startProgram(join(import.meta.dirname, "shop.ts"), [ed25519.identity(key).peer]);
  const [seed] = await once(shop.lines, "line");
  const joining = ["--network", "shop", "--seed", String(seed)];
  server = await startServer([...joining, "--authority-key", "shop.key"]);
  order = (id) => void shop.child.stdin.write(`${id}\n`);
  return () => {
    server.child.kill("SIGKILL");
    shop.child.kill();
  };
});

/** The rows of the timeline that match a pattern. */
const step = (page: Page, pattern: RegExp) =>
  page.getByRole("list", { name: "Timeline" }).getByRole("listitem").filter({ hasText: pattern });

async function act(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
}

/** What is wrong with the look of the page, in both themes and on a phone. */
async function flawsOf(page: Page, name: string): Promise<string[]> {
  const flaws: string[] = [];
  for (const [form, width] of Object.entries({ "-phone": 390, "": 1280 })) {
    await page.setViewportSize({ width, height: 800 });
    await page.getByRole("heading", { name: /^Job / }).evaluate((one) => one.scrollIntoView());
    const timeline = page.getByRole("list", { name: "Timeline" });
    if (await timeline.evaluate((list) => list.scrollWidth > list.clientWidth))
      flaws.push(`the timeline is cut off at ${width} pixels`);
    for (const theme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme: theme });
      await picture(page, `${name}${form}-${theme}`);
      if (form === "") flaws.push(...(await findSerious(page, theme)));
    }
  }
  return flaws;
}

describe("a workflow", () => {
  it("is shown as a timeline, leads to its child and back, and continues after a signal", async () => {
    const { page, faults } = await rig.open(`${server.url}?s=queues&sel=orders`);
    await page.getByRole("combobox", { name: "In the state" }).selectOption("sleeping");
    order("order-7");
    await page.getByRole("cell", { name: "customer of order-7" }).waitFor();
    await page.getByRole("button", { name: "order-7" }).click();
    await step(page, /approval signalwaiting.*until/).waitFor();
    expect(await step(page, /./).allTextContents()).toEqual([
      expect.stringMatching(/^charge stepcompleted.*"receipt":"R-4815"/),
      expect.stringMatching(/^mail stepfailed.*2 attempts.*the mailbox is full/),
      expect.stringMatching(/^cooling-off sleepcompleted/),
      expect.stringMatching(/^label childcompleted.* in labels"a label for the lamp"/),
      expect.stringMatching(/^approval signalwaiting/),
    ]);
    expect(await flawsOf(page, "workflow")).toEqual([]);
    await page.getByText("Error: the mailbox is full").click();
    await step(page, /^mail/)
      .getByText(/shop\.ts/)
      .first()
      .waitFor();

    await page.getByRole("link", { name: /in labels$/ }).click();
    await page.getByRole("link", { name: "order-7 in orders" }).click();
    await page.getByRole("textbox", { name: "Value as JSON" }).fill("true");
    await act(page, "Send signal");
    await step(page, /^ship stepcompleted.*parcel 42/).waitFor();
    await page.getByText("It is completed").waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("is shown again after a lost connection, is compensated when it is cancelled, and can then only be restarted", async () => {
    order("order-8");
    const { page, faults } = await rig.open(`${server.url}?s=queues&sel=orders&job=order-8`);
    await step(page, /approval signalwaiting/).waitFor();
    server.child.kill("SIGSTOP");
    await step(page, /approval/).waitFor({ state: "detached" });
    server.child.kill("SIGCONT");
    await act(page, "Cancel job");
    await page.getByText("It is cancelled").waitFor();
    await step(page, /charge compensationcompleted/).waitFor();
    await step(page, /approval signalabandoned/).waitFor();
    await page.getByText("It cannot be retried").waitFor();
    expect(await page.getByRole("button", { name: "Retry job" }).count()).toBe(0);
    await act(page, "Restart job");
    await step(page, /approval signalwaiting/).waitFor();
    expect(await step(page, /compensation/).count()).toBe(0);
    await page.getByRole("checkbox", { name: /restarts have discarded/ }).check();
    await step(page, /charge compensationcompleted/).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
