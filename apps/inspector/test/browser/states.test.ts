import { DisappearedSection, DismissAction } from "@mosaik/discovery/internal";
import { toolTag } from "@mosaik/primitives/internal";
import type { Page } from "playwright";
import { describe, expect, it } from "vitest";
import type { Fact } from "../../src/model/fact.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

/** The screens that show a network: the letter that leads there, and what it says where there is nothing. */
const screens = [
  { letter: "o", none: "Roles" },
  { letter: "t", none: "Topology" },
  { letter: "n", none: "Up for" },
  { letter: "g", none: "No groups" },
  { letter: "s", none: "No streams" },
  { letter: "d", none: "No data nodes" },
  { letter: "q", none: "No data nodes" },
  { letter: "k", none: "No data nodes" },
  { letter: "l", none: "No data nodes" },
  { letter: "e", none: "No events" },
  { letter: "m", none: "No metrics" },
] as const;

const [me, one, two] = ["0", "1", "2"].map((digit) => digit.repeat(64)) as [string, string, string];
const began: Fact = { at: 1_000, kind: "began", network: "quiet", me };
const entry = (peer: string, ...tags: string[]): Fact => {
  const said = { tags, addresses: [], offers: {}, signedAt: 1 };
  return { at: 2_000, kind: "entry", peer, entry: said };
};

const show = (...facts: Fact[]) => rig.show(facts);

async function goTo(page: Page, letter: string): Promise<void> {
  await page.keyboard.press("g");
  await page.keyboard.press(letter);
  await page.locator("main h1").waitFor();
}

const says = (page: Page, text: string): Promise<void> =>
  page.locator("main").getByText(text).first().waitFor();

describe("every screen of a network", () => {
  it("explains what to do if there are no other nodes", async () => {
    const { page, faults } = await show(began);
    for (const { letter } of screens) {
      await goTo(page, letter);
      await says(page, "No nodes to show");
    }
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("reports nodes that cannot be inspected, and that there is no data", async () => {
    const why = "it takes a key";
    const failed: Fact = {
      at: 3_000,
      kind: "access",
      peer: one,
      access: { state: "failed", code: "NOT_ALLOWED", why },
    };
    const { page, faults } = await show(began, entry(one), entry(two), failed);
    for (const { letter, none } of screens) {
      await goTo(page, letter);
      await says(page, "1 of 2 nodes cannot be inspected");
      await says(page, none);
    }
    expect(faults).toEqual([]);
    await page.context().close();
  });
});

it("a table below the edge of the window does not let the header and the menu scroll away", async () => {
  const { page } = await show(began, entry(one));
  await goTo(page, "n");
  await says(page, "Up for");
  const table = await page.getByRole("table").boundingBox();
  const height = Math.floor(table?.y ?? 0) - 10;
  await page.setViewportSize({ width: 1280, height });
  expect(await page.evaluate(() => document.documentElement.scrollHeight)).toBe(height);
});

it.each([
  ["is offered in a tool that alone remembers it", toolTag, 1],
  ["is offered in a node of the application", "web", 1],
])("the dismissal of a node that disappeared %s", async (_, tag, buttons) => {
  const { name } = DisappearedSection;
  const access = { state: "open", sections: [name], actions: [DismissAction.name] } as const;
  const delta = { to: { [two]: { tags: ["name=converter-1"], offers: {}, at: 1_000 } } };
  const { page } = await show(
    began,
    entry(me, tag),
    entry(one),
    { at: 3_000, kind: "access", peer: me, access },
    { at: 60_000, kind: "section", peer: me, name, delta },
  );
  await says(page, "converter-1 disappeared.");
  expect(await page.getByRole("button", { name: "Dismiss converter-1" }).count()).toBe(buttons);
});

describe("a group", () => {
  /** The report of a single leader about its group. */
  const told = (of: object): Fact => {
    const member = { peer: one, kind: "data", voting: true, bonded: true, lag: 0 };
    const place = {
      term: 1,
      lastIndex: 9,
      lastTerm: 1,
      commit: 9,
      applied: 9,
      lag: 0,
      observers: 0,
      version: 1,
      instance: "i",
    };
    const ways = { preference: "normal", state: "running", role: "leader", durable: true };
    const group = { machine: "ledger", online: true, me: "one#1", leader: "one#1", ...of };
    const lists = { members: { "one#1": member }, conflicts: [], alarms: [] };
    const delta = { to: { g: { ...ways, ...place, ...group, ...lists } } };
    return { at: 3_000, kind: "section", peer: one, name: "groups", delta } as Fact;
  };

  it.each([
    ["not compared", {}],
    ["identical", { checkpoint: { position: 256, hash: "f00d" } }],
  ])("says of its states: %s", async (states, of) => {
    const { page, faults } = await show(began, entry(one), told(of));
    await goTo(page, "g");
    await says(page, states);
    await page.getByRole("link", { name: "ledger" }).click();
    await page.locator("dl", { hasText: "Replicas" }).getByText(states).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("shows the progress of a member that is catching up", async () => {
    const catchUp = { phase: "download", done: 450, total: 1_000 };
    const report = told({ role: "follower", online: false, catchUp });
    const { page, faults } = await show(began, entry(one), report);
    await goTo(page, "g");
    await page.getByRole("link", { name: "ledger" }).click();
    await says(page, "downloading a snapshot, 45%");
    expect(await page.getByRole("progressbar").getAttribute("value")).toBe("0.45");
    expect(faults).toEqual([]);
    await page.context().close();
  });
});

describe("a screen whose code is not there yet", () => {
  it("shows that it loads, then itself", async () => {
    const { page, faults } = await show(began);
    let arrive = (): void => {};
    const arrived = new Promise<void>((resolve) => {
      arrive = resolve;
    });
    await page.route("**/*.js", async (route) => {
      await arrived;
      await route.fallback();
    });
    await page.getByRole("navigation").getByRole("link", { name: "Metrics" }).click();
    await page.getByRole("status", { name: "Loading" }).waitFor();
    arrive();
    await page.getByRole("heading", { name: "Metrics" }).waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("says why where it cannot be loaded", async () => {
    const { page } = await show(began);
    await page.route("**/*.js", (route) => route.abort());
    await page.getByRole("navigation").getByRole("link", { name: "Metrics" }).click();
    await says(page, "This screen could not be loaded");
    await page.context().close();
  });
});
