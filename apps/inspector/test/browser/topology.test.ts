import { once } from "node:events";
import { join } from "node:path";
import type { Locator, Page } from "playwright";
import { beforeAll, expect, it } from "vitest";
import { producedStream } from "../../../../packages/mosaik/test/operations/sections.ts";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import type { Fact } from "../../src/model/fact.ts";
import { checkedThemes, picture, startProgram, startServer, useRig } from "./rig.ts";

const rig = useRig();
let page: Page;
let faults: readonly string[];
let url: string;

beforeAll(async () => {
  const shop = startProgram(join(import.meta.dirname, "shop-network.ts"), []);
  const [seed] = await once(shop.lines, "line");
  const server = await startServer(["--network", "shop", "--seed", seed]);
  url = server.url;
  ({ page, faults } = await rig.open(url));
  return async () => {
    await page.context().close();
    for (const { child } of [server, shop]) child.kill();
  };
});

const drawing = (name: string): Locator => page.getByRole("region", { name });
const flows = (): Locator => drawing("Data flow");

/** Opens the topology, and waits until every node of the shop is in it with its rates. */
async function openTopology(): Promise<void> {
  await page.setViewportSize({ width: 1440, height: 800 });
  await page.goto(`${url}?s=topology`);
  for (const text of ["web × 3", "worker × 2", "mailer-1", "receipts", "shipped"])
    await flows().getByText(text).waitFor();
  await flows().locator(".rate").nth(7).waitFor();
  await drawing("Clients and data nodes").getByText("replicates").nth(1).waitFor();
}

it("draws a shop in the order in which a job goes through it, with boxes that do not overlap", async () => {
  await openTopology();
  for (const [form, width] of Object.entries({ "": 1440, "-phone": 390 })) {
    await page.setViewportSize({ width, height: form === "" ? 740 : 1400 });
    for (const theme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme: theme });
      await picture(page, `shop-topology${form}-${theme}`);
      if (checkedThemes.includes(theme)) expect(await findSerious(page, theme)).toEqual([]);
    }
    const boxes = await flows()
      .locator(".box")
      .evaluateAll((all) =>
        all.map((box) => ({
          title: box.querySelector("strong")?.textContent,
          ...box.getBoundingClientRect().toJSON(),
        })),
      );
    const overlapping = boxes.filter((a) =>
      boxes.some(
        (b) =>
          a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom,
      ),
    );
    expect(overlapping).toEqual([]);
    const chain = ["web × 3", "orders", "worker × 2", "emails", "mailer-1"];
    const along = boxes.toSorted((a, b) => (form === "" ? a.left - b.left : a.top - b.top));
    expect(along.map(({ title }) => title).filter((title) => chain.includes(title))).toEqual(chain);
  }
  expect(faults).toEqual([]);
});

it("links a queue to its screen", async () => {
  await openTopology();
  await flows().getByRole("link", { name: "orders" }).click();
  await page.waitForURL(/\?s=queues&sel=orders$/);
});

it("lists the flow of each node in a table", async () => {
  await openTopology();
  await page.getByRole("button", { name: "Show as tables" }).click();
  await flows()
    .getByRole("row", { name: /^web-2 orders queue adds/ })
    .waitFor();
});

it("lists no screen for a feature that the shop does not use, unless its address is open", async () => {
  await openTopology();
  const navigation = page.getByRole("navigation", { name: "Screens" }).locator(".name");
  await navigation.getByText("Queues").waitFor();
  const names = await navigation.allTextContents();
  expect(names.slice(0, 4)).toEqual(["Overview", "Topology", "Nodes", "Queues"]);
  expect(names.filter((name) => ["Streams", "Functions", "Groups"].includes(name))).toEqual([]);
  await page.goto(`${url}?s=streams`);
  await page.getByText("No streams").waitFor();
  await navigation.getByText("Streams").waitFor();
});

/** A network in which every node adds to one queue and works on the next. */
function fleet(nodes: number, programs: number): Fact[] {
  const facts = Array.from({ length: nodes }, (_, at): Fact[] => {
    const peer = at.toString(16).padStart(64, "0");
    const program = at % programs;
    const tags = [`program-${program}`, `name=node-${at}`];
    const flow = { kind: "queue", space: "default", added: 0, taken: 0, workers: 0 };
    const flows = [
      { ...flow, name: `queue-${program}`, workers: 1 },
      { ...flow, name: `queue-${program + 1}`, added: 1 },
    ];
    const delta = { to: { state: "served", reads: 0, writes: 0, flows, recorders: [] } };
    return [
      { at: 1, kind: "entry", peer, entry: { tags, addresses: [], offers: {}, signedAt: 1 } },
      { at: 1, kind: "section", peer, name: "keyspace.client", delta },
    ];
  });
  return [{ at: 1, kind: "began", network: "large", me: "" }, ...facts.flat()];
}

it("draws 500 nodes as their five programs", async () => {
  const { page, faults } = await rig.show(fleet(500, 5), "?s=topology");
  await page.getByText("program-4 × 100").waitFor();
  expect(await page.locator(".box").count()).toBe(11);
  await picture(page, "fleet-topology");
  await page.getByRole("link", { name: "and 97 more" }).first().click();
  await page.getByRole("link", { name: "node-495" }).waitFor();
  expect(faults).toEqual([]);
});

it("shows a table instead of a drawing that nobody could read, until a filter narrows it", async () => {
  const { page, faults } = await rig.show(fleet(200, 200), "?s=topology");
  await page.getByText("400 arrows are too many to draw").waitFor();
  await page.getByRole("searchbox").fill("queue-150");
  await expect
    .poll(() => page.locator(".box strong").allTextContents())
    .toEqual(["node-149", "node-150", "queue-150"]);
  expect(faults).toEqual([]);
});

it("shows the backlog and the losses of each consumer group of a stream, also without workers", async () => {
  const [source, worker] = ["1".repeat(64), "2".repeat(64)];
  const empty = {
    required: false,
    lost: 0,
    lostLastHour: 0,
    unfinishedAgeMs: 0,
    waitingBytes: 0,
    unacknowledged: 0,
    members: {},
  };
  const groups = [
    {
      ...empty,
      name: "archive",
      waitingItems: 64,
      lost: 280,
      lostLastHour: 280,
      members: { [worker]: 1 },
    },
    { ...empty, name: "ledger", waitingItems: 900, required: true },
    { ...empty, name: "search", waitingItems: 0, members: { [worker]: 0 } },
  ];
  const to = { produced: { orders: producedStream("orders", { groups }) }, consumed: {} };
  const nodes = Object.entries({ source, worker }).map(([name, peer]): Fact => {
    const entry = { tags: [`name=${name}`], addresses: [], offers: {}, signedAt: 1 };
    return { at: 1, kind: "entry", peer, entry };
  });
  const { page, faults } = await rig.show(
    [
      { at: 1, kind: "began", network: "pipeline", me: "" },
      ...nodes,
      { at: 1, kind: "section", peer: source, name: "streams", delta: { to } } as Fact, // a section's value is plain
    ],
    "?s=topology",
  );
  const notesOf = (hasText: string) =>
    page.locator(".box", { hasText }).locator("> span").allTextContents();
  await expect.poll(() => notesOf("ledger")).toEqual(["required", "900 waiting"]);
  expect(await page.locator(".problem-mark").allTextContents()).toEqual(["▲ no worker"]);
  expect(await notesOf("archive")).toEqual(["64 waiting", "280 lost"]);
  expect(await notesOf("search")).toEqual(["0 waiting", "0 lost"]);
  for (const theme of ["light", "dark"] as const) {
    await page.emulateMedia({ colorScheme: theme });
    await picture(page, `pipeline-topology-${theme}`);
    if (checkedThemes.includes(theme)) expect(await findSerious(page, theme)).toEqual([]);
  }
  await page.getByRole("button", { name: "Show as tables" }).click();
  await page.getByRole("row", { name: /^orders stream archive .*64 waiting, 280 lost/ }).waitFor();
  expect(faults).toEqual([]);
});
