import { createNode, lanTimings, type Node, parseGroupKey } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { afterAll, beforeAll, expect, it } from "vitest";
import { commands } from "vitest/browser";
import { Sum } from "./definitions.ts";
import type { Sight } from "./guest.ts";

let pid = 0;
let tab = 0;
let page: Node;
/** Adds to the sum; answers what it is then. */
let add: (amount: number) => Promise<unknown>;
let cluster: { readonly invite: string; readonly key: string };

const call = (name: string, input?: unknown) =>
  commands.callInTab(tab, "/packages/mosaik/test/browser/guest.ts", name, input);
const see = async () => (await call("see")) as Sight; // its module says so
const soon = { timeout: 60_000 };

/** Until the tab has read so many numbers more. */
async function readsOn(more: number): Promise<void> {
  const { ticks } = await see();
  await expect.poll(async () => (await see()).ticks, soon).toBeGreaterThan(ticks + more);
}

beforeAll(async () => {
  const started = await commands.startNode("packages/mosaik/test/browser/cluster.ts");
  pid = started.pid;
  cluster = JSON.parse(started.line);
  tab = await commands.openTab();
  page = await createNode({ network: "browser", seeds: [cluster.invite] });
  const group = await page.groups.join(Sum, {
    key: parseGroupKey(cluster.key),
    storage: memoryStorage(),
    founders: 3,
    timings: lanTimings,
    participation: "observer",
  });
  await group.when.online();
  add = (amount) => group.execute("add", amount);
  await call("join", cluster);
});
afterAll(async () => {
  await page.close();
  await commands.stopNode(pid, "SIGKILL");
});

async function expectToKeepUp(everyMs: number): Promise<void> {
  await readsOn(10);
  await commands.throttleTab(tab, everyMs);
  await new Promise((resolve) => setTimeout(resolve, 6_000)); // without a word it is lost after five
  const total = await add(1);
  await expect.poll(async () => (await see()).total, soon).toBe(total);
  await readsOn(50);
  await commands.throttleTab(tab, 0);
  expect(await see()).toMatchObject({ inOrder: true, gaps: 0 });
}

// The next test checks the same with slower timers.
it(
  "a tab in the background, where timers go once a second, misses nothing and follows its group",
  { tags: "nightly" },
  () => expectToKeepUp(1_000),
);

it("a tab long in the background, where timers go once a minute, misses nothing and follows its group", () =>
  expectToKeepUp(60_000));

it("a tab that was frozen for longer than its connections last reads on, and has what its group did meanwhile", async () => {
  await readsOn(10);
  await commands.freezeTab(tab);
  await new Promise((resolve) => setTimeout(resolve, 6_000)); // without a word it is lost after five
  const total = await add(1_000);
  expect(await commands.thawTab(tab)).toBeGreaterThan(6_000);
  const before = await see();
  await expect.poll(async () => (await see()).total, soon).toBe(total);
  await readsOn(50);
  const after = await see();
  expect(after.inOrder).toBe(true);
  expect(after.newest).toBeGreaterThan(before.newest + 50);
});

// One that is closed does the same, but Chromium ends a page that is too busy for it for half a second.
it("a tab that is reloaded leaves: others know at once that it is gone", async () => {
  await expect.poll(async () => (await see()).neighbours, soon).toBe(3); // all processes
  const { peer } = await see();
  // Only a peer that is in the catalog can depart from it, and the freeze before has removed this one.
  await page.discovery.when.discovered({ peers: (entry) => entry.peer === peer });
  const events = page.discovery.events();
  await commands.reloadTab(tab);
  for await (const event of events) {
    if (event.kind !== "departed" || event.entry.peer !== peer) continue;
    expect(event.reason).toBe("left");
    break;
  }
});
