import { dataNodeOffer } from "@mosaik/store/internal";
import { expect, it } from "vitest";
import {
  consumedStream,
  membership,
  producedStream,
} from "../../../../packages/mosaik/test/operations/sections.ts";
import type { Fact } from "../../src/model/fact.ts";
import { boxesOf, expectTidy, graphOf } from "./graph.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

const start = Date.UTC(2026, 0, 1);
const idOf = (name: string): string => Buffer.from(name).toString("hex").padEnd(64, "0");
const tagsOf = (name: string): string[] => [name.replace(/-\d+$/, ""), `name=${name}`];

function section(node: string, name: string, to: object, at = start): Fact {
  return { at, kind: "section", peer: idOf(node), name, delta: { to } } as Fact; // a section's value is plain
}

function node(name: string, sections: Readonly<Record<string, object>>): Fact[] {
  const { produced = {} }: { produced?: object } = sections["streams"] ?? {};
  const offers = { "stream.producer": Object.keys(produced) };
  const access = { state: "open", sections: Object.keys(sections) } as const;
  const entry = { tags: tagsOf(name), addresses: ["10.0.0.1:4180"], offers, signedAt: start };
  return [
    { at: start, kind: "entry", peer: idOf(name), entry },
    { at: start, kind: "access", peer: idOf(name), access },
    ...Object.entries(sections).map(([title, to]) => section(name, title, to)),
  ];
}

/** What a page hears when nodes crash: they leave the catalog, and a witness remembers them. */
function crash(witness: string, names: readonly string[], offers = {}): Fact[] {
  const at = start + 1_000;
  const gone = names.map((name) => [idOf(name), { tags: tagsOf(name), offers, at }]);
  return [
    ...names.map((name): Fact => ({ at, kind: "left", peer: idOf(name), reason: "lost" })),
    section(witness, "catalog.disappeared", Object.fromEntries(gone), at),
  ];
}

/** A report that makes the time of the page pass. */
const tick = (name: string, afterMs: number): Fact =>
  section(name, "tick", { afterMs }, start + afterMs);

const began: Fact = { at: start, kind: "began", network: "graph", me: "" };
const produces = (name: string, differs = {}) => ({ [name]: producedStream(name, differs) });
const consumes = (name: string) => ({ [name]: consumedStream(name) });

function readings(waitingItems: number) {
  const empty = {
    required: false,
    lost: 0,
    lostLastHour: 0,
    unfinishedAgeMs: 0,
    waitingBytes: 0,
    unacknowledged: 0,
  };
  const groups = [{ ...empty, name: "archive", waitingItems, members: { [idOf("archiver")]: 0 } }];
  return { produced: produces("readings", { groups }), consumed: {} };
}

const pipeline = [
  began,
  ...[1, 2, 3].flatMap((n) => node(`sensor-${n}`, { streams: readings(0) })),
  ...[1, 2].flatMap((n) =>
    node(`aggregator-${n}`, {
      streams: { produced: produces("summaries"), consumed: consumes("readings") },
    }),
  ),
  ...node("archiver", {}),
  ...node("recorder", { streams: { produced: {}, consumed: consumes("summaries") } }),
];

/** The exchange of the guide to owners: a gateway calls 64 functions, which twenty workers share. */
function exchange(): Fact[] {
  const shards = Array.from({ length: 64 }, (_, shard) => `place-${shard}`);
  const report = (names: readonly string[], figures: object) =>
    Object.fromEntries(
      names.map((name) => [
        name,
        { name, function: name, version: 1, codec: "json/1", totalMs: 0, ...figures },
      ]),
    );
  const counts = { running: 0, maxConcurrent: 8, calls: 0, failed: 0, refused: 0 };
  const workers = Array.from({ length: 20 }, (_, at) => {
    const own = shards.filter((_, shard) => shard % 20 === at);
    const served = report(own, {
      ...counts,
      recentPerSecond: 0,
      streamed: [],
      subscription: false,
    });
    return node(`worker-${at + 1}`, { functions: { served, called: {}, calledEarlier: {} } });
  });
  const called = report(shards, { pending: 0, outcomes: {}, handlers: {} });
  return [
    began,
    ...workers.flat(),
    ...node("gateway", { functions: { served: {}, called, calledEarlier: {} } }),
  ];
}

it("nothing moves when figures change or nodes are killed, and a killed node links to its problem", async () => {
  const { page, faults, tell } = await rig.show(pipeline);
  const graph = graphOf(page);
  await graph.getByText("sensor × 3").waitFor();
  const before = await boxesOf(page);
  tell([section("sensor-1", "streams", readings(987_654))]);
  await graph.getByText(/^9\S+ waiting/).waitFor();
  expect(await boxesOf(page)).toEqual(before);

  tell([section("sensor-1", "streams", readings(0))]);
  tell([...crash("sensor-1", ["sensor-2", "recorder"]), tick("sensor-1", 61_000)]);
  await graph.getByRole("link", { name: "1 missing" }).waitFor();
  tell([tick("sensor-1", 120_000)]);
  await page.locator(".problems").getByText("disappeared").first().waitFor();
  expect(await boxesOf(page)).toEqual(before);
  expect(await graph.locator(".box > .missing").allTextContents()).toEqual(["sensor-2"]);
  expect(await graph.locator(".box.is-missing").allTextContents()).toEqual(["recorder"]);
  expect(await graph.locator(".arrow.broken").count()).toBe(1);
  await expectTidy(page, "graph-killed");

  await graph.getByRole("link", { name: "missing", exact: true }).click();
  await page.locator(".problems [aria-current]", { hasText: "recorder" }).waitFor();
  expect(faults).toEqual([]);
});

it("a page that is opened during an outage shows the missing data node, and the store's screens", async () => {
  const offers = { [dataNodeOffer.kind]: [dataNodeOffer.id] };
  const { page, faults } = await rig.show([...pipeline, ...crash("sensor-1", ["db-1"], offers)]);
  await graphOf(page).locator(".box.is-missing", { hasText: "db-1" }).waitFor();
  const names = await page.getByRole("navigation").locator(".name").allTextContents();
  expect(names.slice(0, 5)).toEqual(["Overview", "Topology", "Nodes", "Streams", "Queues"]);
  expect(names).toContain("Storage");
  expect(faults).toEqual([]);
});

it("64 functions on twenty workers are one box, which a click unfolds", async () => {
  const { page, faults, tell } = await rig.show(exchange());
  const graph = graphOf(page);
  await graph.getByText("worker × 20").waitFor();
  tell([...crash("gateway", ["worker-17"]), tick("gateway", 61_000)]);
  await graph.getByRole("link", { name: "1 missing" }).waitFor();
  expect(await graph.locator(".box > .missing").allTextContents()).toEqual(["worker-17"]);
  expect(await boxesOf(page)).toHaveLength(3);
  await graph.getByText("3 unserved").waitFor();
  await expectTidy(page, "graph-exchange");
  const folded = await boxesOf(page);
  await graph.getByRole("button", { name: "64 functions" }).press("Enter");
  await expect.poll(() => boxesOf(page)).toHaveLength(66);
  for (const key of "++++") await page.keyboard.press(key); // the focus has stayed in the graph
  await page.locator(".drawing.is-moved").waitFor();
  await page.getByRole("button", { name: "Fold the messages again" }).click();
  await expect.poll(() => boxesOf(page)).toEqual(folded);
  expect(faults).toEqual([]);
});

it("the graph is zoomed and panned by keyboard, mouse and touch", async () => {
  const { page, faults } = await rig.show(pipeline);
  const graph = graphOf(page);
  await graph.getByText("sensor × 3").waitFor();
  const first = async () => (await boxesOf(page))[0] ?? expect.unreachable();
  const width = async () => first().then(({ left, right }) => right - left);
  const [fitted, fittedWidth] = [await first(), await width()];

  await graph.press("+");
  expect(await width()).toBeGreaterThan(fittedWidth);
  const zoomed = await first();
  await graph.press("ArrowRight");
  expect((await first()).left).toBeLessThan(zoomed.left);
  for (const key of "--") await graph.press(key);
  expect(await first()).toEqual(fitted);
  await graph.press("+");

  const frame = (await graph.boundingBox()) ?? expect.unreachable();
  const [x, y] = [frame.x + frame.width / 2, frame.y + frame.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + 40, y);
  await page.mouse.up();
  expect((await first()).left).toBeCloseTo(zoomed.left + 40, -1);
  await graph.press("0");
  expect(await first()).toEqual(fitted);
  await page.keyboard.down("Control");
  await page.mouse.wheel(0, -100);
  await page.keyboard.up("Control");
  await expect.poll(width).toBeGreaterThan(fittedWidth);
  await graph.getByRole("button", { name: "Fit" }).click();
  expect(await first()).toEqual(fitted);

  const cdp = await page.context().newCDPSession(page);
  await cdp.send("Emulation.setTouchEmulationEnabled", { enabled: true });
  const fingers = (apart: number) => [-apart, apart].map((dx, id) => ({ x: x + dx, y, id }));
  await cdp.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: fingers(20) });
  await cdp.send("Input.dispatchTouchEvent", { type: "touchMove", touchPoints: fingers(60) });
  await cdp.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  await expect.poll(width).toBeGreaterThan(fittedWidth);
  await cdp.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: fingers(90) });
  await cdp.send("Input.dispatchTouchEvent", { type: "touchMove", touchPoints: fingers(10) });
  await cdp.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  await expect.poll(first).toEqual(fitted);
  await expect.poll(() => page.locator(".is-moved").count()).toBe(0); // one finger scrolls the page again

  await graph.press("+");
  await page.locator(".is-moved").waitFor();
  await page.getByRole("searchbox").fill("summaries");
  await expect.poll(() => page.locator(".is-moved").count()).toBe(0);
  expect(faults).toEqual([]);
});

it("a click that slips opens its link, and Ctrl with the wheel never zooms the page", async () => {
  const { page } = await rig.show(pipeline);
  const link = graphOf(page).getByRole("link", { name: "recorder" });
  const wheel = { ctrlKey: true, deltaY: 100, bubbles: true, cancelable: true };
  const isLeftToBrowser = await link.evaluate(
    (target, init) => target.dispatchEvent(new WheelEvent("wheel", init)),
    wheel,
  );
  expect(isLeftToBrowser).toBe(false);

  const { x, y } = (await link.boundingBox()) ?? expect.unreachable();
  await page.mouse.move(x + 5, y + 5);
  await page.mouse.down();
  await page.mouse.move(x + 7, y + 5);
  await page.mouse.up();
  await expect.poll(() => page.url()).toContain("s=node");
});

it("long names that differ only at their end look different", async () => {
  const [requested, completed] = ["requested", "completed"].map((end) =>
    produces(`com.example.payments.settlement.events.${end}`),
  );
  const streams = { produced: { ...requested, ...completed }, consumed: {} };
  const { page } = await rig.show([began, ...node("api", { streams })]);
  const titles = graphOf(page).locator(".channel > strong");
  await expect
    .poll(() => titles.allTextContents())
    .toEqual([
      "com.example.payment…ent.events.completed",
      "com.example.payment…ent.events.requested",
    ]);
  const isCut = (all: Element[]) => all.some((one) => one.scrollWidth > one.clientWidth);
  expect(await titles.evaluateAll(isCut)).toBe(false);
});

it("shows roles and groups, marks a queue whose space cannot commit, and tells long names apart", async () => {
  const host = "gke-production-europe-west4-default-pool-3fa9c2e0-worker-node-";
  const client = (flow: object) => {
    const flows = [{ name: "orders", kind: "queue", added: 0, taken: 0, workers: 0, ...flow }];
    return { "keyspace.client": { state: "waiting", reads: 0, writes: 0, flows, recorders: [] } };
  };
  const withRole = (name: string, role: string): Fact => {
    const tags = ["aws", `name=${name}`, role];
    const entry = { tags, role, addresses: ["10.0.0.1:4180"], offers: {}, signedAt: start };
    return { at: start, kind: "entry", peer: idOf(name), entry };
  };
  const workers = ["w1", "w2"];
  const voters = ["db-1", "db-2", "db-3"].map(idOf);
  const members = Object.fromEntries(
    voters.map((peer, at) => [`${peer}#1`, { peer, kind: "data", voting: true, bonded: at === 0 }]),
  );
  const stopped = { machine: "mosaik/keyspace", online: false, leader: undefined, members };
  const { page, faults, tell } = await rig.show([
    began,
    ...node("ann", client({ added: 3, space: "default" })),
    withRole("ann", "shop"),
    ...workers.flatMap((name, at) => [
      ...node(name, {
        ...client({ unregistered: 1, space: "default" }),
        groups: { ledger: membership(idOf(name), workers.map(idOf)) },
      }),
      { ...withRole(`${host}${at + 1}`, "worker"), peer: idOf(name) },
    ]),
    ...node("db-1", { groups: { keyspace: membership(idOf("db-1"), voters, stopped) } }),
  ]);
  const graph = graphOf(page);
  await graph.getByText("cannot commit").waitFor();
  const linesOf = (hasText: string) =>
    graph.locator(".box", { hasText }).locator("> *").allTextContents();
  expect(await linesOf("ann")).toEqual(["shop", "ann"]);
  expect(await linesOf("worker × 2")).toEqual([
    "worker × 2",
    "in group ledger",
    "gke-production-euro…a9c2e0-worker-node-1",
    "gke-production-euro…a9c2e0-worker-node-2",
  ]);
  expect(await graph.locator(".arrow").count()).toBe(2);

  const event = {
    at: start,
    kind: "event",
    sequence: 1,
    startedAt: 0,
    name: "peer.departed",
  } as const;
  tell(
    workers.map((name, at) => ({
      ...event,
      sequence: at,
      peer: idOf("ann"),
      facts: { peer: idOf(name) },
    })),
  );
  await expect
    .poll(() => page.locator(".events .peer bdi").allTextContents())
    .toEqual(["gke-product…orker-node-2", "gke-product…orker-node-1"]);
  await expectTidy(page, "graph-stalled");
  expect(faults).toEqual([]);
});

it("the verdict is not green while a silent node is in its grace period", async () => {
  const { page, tell } = await rig.show([
    began,
    ...node("api-1", { connections: {} }),
    ...node("api-2", {}),
  ]);
  const dot = page.getByTestId("verdict").locator(".dot");
  const colour = () => dot.evaluate((one) => getComputedStyle(one).backgroundColor);
  await page.getByTestId("verdict").getByText("no problems").waitFor();
  const green = await colour();
  const access = { state: "failed", code: "TIMEOUT", why: "no answer" } as const;
  tell([{ at: start + 1_000, kind: "access", peer: idOf("api-2"), access }]);
  await page.getByTestId("verdict").getByText("checking").waitFor();
  expect(await colour()).not.toBe(green);
});
