import { streamId } from "@mosaik/primitives";
import { toolTag } from "@mosaik/primitives/internal";
import { totalRate } from "mosaik/internal";
import { expect, it } from "vitest";
import {
  consumedStream,
  producedStream,
} from "../../../../../packages/mosaik/test/operations/sections.ts";
import type { Fact } from "../../model/fact.ts";
import { applyFacts, emptySnapshot } from "../../model/snapshot.ts";
import { View } from "../../model/view.ts";
import { diagramOf, flowsAround } from "./diagram.ts";
import { type Flow, messageFlows, nodeEnd, storageFlows } from "./flows.ts";
import { layOut } from "./layout.ts";

function node(name: string, tags: readonly string[] = [], offers = {}): Fact {
  const entry = { tags: [...tags, `name=${name}`], addresses: [], offers, signedAt: 0 };
  return { at: 1, kind: "entry", peer: name, entry };
}

function section(peer: string, name: string, to: object, at = 1_000): Fact {
  return { at, kind: "section", peer, name, delta: { to } } as Fact; // a section's value is plain
}

function client(peer: string, flows: readonly object[], at?: number): Fact {
  const all = flows.map((flow) => ({
    kind: "queue",
    space: "default",
    added: 0,
    taken: 0,
    workers: 0,
    ...flow,
  }));
  const report = {
    state: "served",
    dataNode: "db-1",
    reads: 0,
    writes: 0,
    flows: all,
    recorders: [],
  };
  return section(peer, "keyspace.client", report, at);
}

function refusing(peer: string): Fact {
  return { at: 1, kind: "access", peer, access: { state: "failed", code: "NOT_ALLOWED", why: "" } };
}

/** The report of `db-1` about a key space whose third voter is lost. */
function keyspace(differs: object = {}): Fact {
  const member = (peer: string, bonded: boolean) => [
    peer,
    { peer, name: peer, kind: "data", voting: true, bonded },
  ];
  const members = Object.fromEntries([
    member("db-1", true),
    member("db-2", true),
    member("db-3", false),
  ]);
  const progress = {
    term: 1,
    lastIndex: 9,
    lastTerm: 1,
    commit: 9,
    applied: 9,
    lag: 0,
    observers: 0,
    version: 1,
  };
  const state = {
    state: "running",
    role: "leader",
    online: true,
    durable: true,
    preference: "normal",
  };
  const identity = {
    machine: "mosaik/keyspace",
    me: "db-1",
    instance: "i",
    conflicts: [],
    alarms: [],
  };
  return section("db-1", "groups", {
    g: { ...identity, ...state, ...progress, members, ...differs },
  });
}

const viewOf = (...facts: Fact[]): View => new View(applyFacts(emptySnapshot, facts), []);

const describe = (flows: readonly Flow[]): string[] =>
  flows
    .map(({ from, to, isUncertain }) => `${from.name} ${isUncertain ? "⇢" : "→"} ${to.name}`)
    .sort();

const shop = [
  node("web-1"),
  node("worker-1"),
  client("web-1", [
    { name: "orders", added: 1 },
    { name: "payments", kind: "event-log", added: 1 },
  ]),
  client("worker-1", [
    { name: "orders", workers: 1 },
    { name: "payments#billing", workers: 1 },
  ]),
];

it("jobs flow through their queue, and events through their log and its consumer group", () => {
  expect(describe(messageFlows(viewOf(...shop)))).toEqual([
    "billing → worker-1",
    "orders → worker-1",
    "payments → billing",
    "web-1 → orders",
    "web-1 → payments",
  ]);
});

function views(peer: string, all: readonly object[], at?: number): Fact {
  const common = { name: "revenue", from: "payments", ready: true, entries: 1, missed: 0 };
  return section(
    peer,
    "views",
    all.map((one) => ({ ...common, ...one })),
    at,
  );
}

it("a view lies between its log and the nodes that fold it, with a box for each version", () => {
  const log = { name: "payments", kind: "event-log" };
  const flows = messageFlows(
    viewOf(
      ...["api-1", "api-2", "api-3"].map((name) => node(name)),
      client("api-1", [{ ...log, taken: 30, folded: 30 }]),
      client("api-2", [{ ...log, taken: 9, folded: 5 }]),
      views("api-1", [{ version: 1, nextOffset: 10 }]),
      views("api-1", [{ version: 1, nextOffset: 30 }], 3_000),
      views("api-2", [{ version: 1, nextOffset: 5, error: "HANDLER_FAILED" }]),
      views("api-3", [{ version: 2, nextOffset: 0, ready: false }]),
      views("api-3", [{ version: 2, nextOffset: 30 }], 3_000),
    ),
  );
  // Only api-2 also reads the log without a view.
  expect(describe(flows)).toEqual([
    "payments → api-2",
    "payments → revenue",
    "payments → revenue",
    "revenue → api-1",
    "revenue → api-2",
    "revenue → api-3",
  ]);
  const folds = flows.filter(({ verb }) => verb === "folds");
  expect(folds.map(({ counters = [] }) => totalRate(counters))).toEqual([10, undefined, undefined]);
  const notes = diagramOf(flows).boxes.flatMap((box) =>
    "channel" in box && box.channel.kind === "view"
      ? [box.channel.notes?.map(({ text }) => text)]
      : [],
  );
  expect(notes).toEqual([["version 1", "1 stopped"], ["version 2"]]);
  expect(describe(flowsAround(flows, ({ name }) => name === "api-1"))).toEqual(describe(flows));
});

it("a view of a stream replaces the arrow of its consumer, and ignores a log of the same name", () => {
  const id = streamId("payments");
  const consumer = consumedStream(id, { name: "payments" });
  const flows = messageFlows(
    viewOf(
      node("api-1"),
      node("api-2"),
      section("api-1", "streams", { produced: {}, consumed: { a: consumer } }),
      section("api-2", "streams", { produced: {}, consumed: { a: consumer, b: consumer } }),
      views("api-1", [{}]),
      views("api-2", [{}]),
    ),
  );
  expect(describe(flows)).toEqual([
    "payments → api-2",
    "payments → revenue",
    "revenue → api-1",
    "revenue → api-2",
  ]);
  const sources = flows.filter(({ from }) => from.name === "payments").map(({ from }) => from.id);
  expect(new Set(sources)).toEqual(new Set([`stream ${id}`]));
});

it("a filter keeps both ends of the channels that match", () => {
  const flows = flowsAround(messageFlows(viewOf(...shop)), ({ name }) => name === "orders");
  expect(describe(flows)).toEqual(["orders → worker-1", "web-1 → orders"]);
});

it.each(["web-1", "worker-1"])(
  "a filter for %s follows the data through a consumer group",
  (wanted) => {
    const all = messageFlows(viewOf(...shop));
    expect(describe(flowsAround(all, ({ name }) => name === wanted))).toEqual(describe(all));
  },
);

it("a tool is not drawn, although it is a client that adds jobs", () => {
  const view = viewOf(
    node("me", ["inspector", toolTag]),
    client("me", [{ name: "orders", added: 1 }]),
  );
  expect([...messageFlows(view), ...storageFlows(view)]).toEqual([]);
});

it("500 nodes of two programs are two boxes, and their rates are added up", () => {
  const facts = Array.from({ length: 250 }, (_, at) => [
    node(`web-7d9f8-x${at}`),
    client(`web-7d9f8-x${at}`, [{ name: "orders", added: 10 }], 1_000),
    client(`web-7d9f8-x${at}`, [{ name: "orders", added: 14 }], 3_000),
    node(`host-${at}`, ["worker"]),
    client(`host-${at}`, [{ name: "orders", workers: 1 }]),
  ]);
  const { boxes, arrows } = diagramOf(messageFlows(viewOf(...facts.flat())));
  expect(boxes.map(({ key }) => key)).toEqual(["node web", "node worker", "queue orders"]);
  expect(arrows).toMatchObject([
    { verb: "adds", perSecond: 500 },
    { verb: "takes", perSecond: undefined },
  ]);
});

it("a rate falls to zero once the counters of a node have stopped changing", () => {
  const rateAt = (at: number): number | undefined => {
    const adds = [
      client("web", [{ name: "orders", added: 10 }], 1_000),
      client("web", [{ name: "orders", added: 14 }], 3_000),
    ];
    const view = viewOf(node("web"), ...adds, section("web", "node", {}, at));
    return diagramOf(messageFlows(view)).arrows[0]?.perSecond;
  };
  // At first, a pause after one increase may be the wait for the next batch.
  expect([rateAt(4_000), rateAt(8_000), rateAt(25_000)]).toEqual([2, undefined, 0]);
});

it("a node that cannot be inspected is drawn from its offers and from the connections of its data node", () => {
  const protocols = {
    "/mosaik/keyspace/1": { links: 1, bytesSent: 1, bytesReceived: 1, backlogBytes: 0 },
  };
  const connection = {
    direction: "inbound",
    address: "a",
    path: "direct",
    rttMs: 1,
    since: 1,
    protocols,
  };
  const view = viewOf(
    node("db-1"),
    keyspace({ leader: "db-1" }),
    section("db-1", "connections", { dark: connection }),
    node("dark", [], { "stream.producer": ["0123456789"] }),
    refusing("dark"),
  );
  expect(describe(messageFlows(view))).toEqual(["dark ⇢ 01234567…"]);
  expect(describe(storageFlows(view))).toEqual(["dark ⇢ db-1", "db-1 → db-2", "db-1 ⇢ db-3"]);
});

it.each([
  ["web-1", "web"],
  ["web2", "web"],
  ["web-1.example.com", "web"],
  ["web-7d9f8-x2k4p", "web"],
  ["web-c7d9f8-mqztx", "web"],
  ["web-a1.example.com", "web"],
  ["shop-s3-uploader", "shop-s3-uploader"],
  ["shop-s3-proxy-2", "shop-s3-proxy"],
])("%s is an instance of the program %s", (name, program) => {
  expect(nodeEnd(viewOf(node(name)).snapshot, name).program).toBe(program);
});

it("two long roles that begin alike are two programs", () => {
  const roles = ["payments-reconciliation-reader", "payments-reconciliation-writer"];
  const { snapshot } = viewOf(node("0", roles.slice(0, 1)), node("1", roles.slice(1)));
  expect(["0", "1"].map((id) => nodeEnd(snapshot, id).box)).toEqual(roles);
});

it("a worker that does not answer gets no arrow past its consumer group", () => {
  const empty = { required: true, lost: 0, waitingItems: 0, waitingBytes: 0, unacknowledged: 0 };
  const groups = [
    { ...empty, name: "packers", lostLastHour: 0, unfinishedAgeMs: 0, members: { "worker-1": 0 } },
  ];
  const offers = { "stream.consumer": ["orders"] };
  const consumed = { 1: consumedStream("orders", { group: "packers" }) };
  const view = viewOf(
    node("api"),
    section("api", "streams", {
      produced: { orders: producedStream("orders", { groups }) },
      consumed: {},
    }),
    // The first worker has stopped answering, and the second never has.
    node("worker-1", [], offers),
    section("worker-1", "streams", { produced: {}, consumed }),
    refusing("worker-1"),
    node("worker-2", [], offers),
    refusing("worker-2"),
  );
  expect(describe(messageFlows(view))).toEqual([
    "api → orders",
    "orders → packers",
    "packers → worker-1",
    "packers ⇢ worker-2",
  ]);
});

/** A gateway that calls some functions, and a worker that serves some. Each letter is a function. */
function calls(called: string, served: string): Fact[] {
  const figures = { version: 1, codec: "json/1", totalMs: 0 };
  const report = (names: string, side: object) =>
    Object.fromEntries(
      [...names].map((name) => [name, { name, function: name, ...figures, ...side }]),
    );
  const counts = { running: 0, maxConcurrent: 8, calls: 0, failed: 0, refused: 0 };
  const calling = report(called, { pending: 0, outcomes: {}, handlers: {} });
  const serving = report(served, {
    ...counts,
    recentPerSecond: 0,
    streamed: [],
    subscription: false,
  });
  return [
    node("gateway"),
    section("gateway", "functions", { served: {}, called: calling, calledEarlier: {} }),
    node("worker"),
    section("worker", "functions", { served: serving, called: {}, calledEarlier: {} }),
  ];
}

it("a function stays in its fold while it has no handler, or before its first call", () => {
  const keysOf = (called: string, served: string) =>
    diagramOf(messageFlows(viewOf(...calls(called, served)))).boxes.map(({ key }) => key);
  const whole = keysOf("abcdefghi", "abcdefghi");
  expect(whole).toHaveLength(3);
  expect(keysOf("abcdefghi", "abcdefgh")).toEqual(whole);
  expect(keysOf("abcdefgh", "abcdi")).toEqual(whole);
});

it("a queue without a worker is not hidden in the fold of the queues that have one", () => {
  const queues = [..."abcde"].map((name) => ({ name, added: 1 }));
  const taken = [..."abcd"].map((name) => ({ name, workers: 1 }));
  const view = viewOf(node("api"), client("api", queues), node("worker"), client("worker", taken));
  expect(diagramOf(messageFlows(view)).boxes.map(({ key }) => key)).toContain("queue e");
});

it("a function lacks a handler unless a node reports or offers one", () => {
  const view = viewOf(...calls("abc", "a"), node("page", [], { "function.handler": ["b"] }));
  const called = messageFlows(view).filter(({ verb }) => verb === "calls");
  expect(called.map(({ to }) => to)).toMatchObject([
    { name: "a", lacks: undefined },
    { name: "b", lacks: undefined },
    { name: "c", lacks: "handler" },
  ]);
});

it("the data nodes stay in the picture while they have no leader", () => {
  const flows = storageFlows(viewOf(node("db-1"), keyspace({ role: "follower" })));
  expect(flows.map(({ to }) => to)).toMatchObject([
    { name: "db-1", state: "seen" },
    { name: "db-2", state: "seen" },
    { name: "db-3", state: "missing" },
  ]);
});

it("a cycle begins at the program that adds the jobs, even if a topic leads back to it", () => {
  const topic = { name: "done", kind: "topic" };
  const published = { t: { ...topic, published: 1, dropped: 0, subscribers: {} } };
  const subscribed = {
    t: { ...topic, subscriptions: 1, patterns: 1, received: 1, publishers: {} },
  };
  const view = viewOf(
    node("web"),
    node("a-worker"),
    client("web", [{ name: "orders", added: 1 }]),
    client("a-worker", [{ name: "orders", workers: 1 }]),
    section("web", "topics", { published: {}, subscribed }),
    section("a-worker", "topics", { published, subscribed: {} }),
  );
  const diagram = diagramOf(messageFlows(view));
  const size = { width: 80, height: 40 };
  const { boxes } = layOut({
    direction: "LR",
    boxes: diagram.boxes.map((box) => ({ ...box, ...size })),
    arrows: diagram.arrows.map((arrow) => ({ ...arrow, ...size })),
  });
  const leftToRight = [...boxes].sort(([, a], [, b]) => a.x - b.x).map(([key]) => key);
  expect(leftToRight).toEqual(["node web", "queue orders", "node a-worker", "topic t"]);
});
