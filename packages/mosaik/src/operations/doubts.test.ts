import { readdirSync, readFileSync } from "node:fs";
import { World } from "@mosaik/testing";
import { describe, expect, test } from "vitest";
import { consumedStream, membership, producedStream } from "../../test/operations/sections.ts";
import { commandVerdict, networkWatchLimits } from "./config.ts";
import { resolveDoubts } from "./doubts.ts";
import { assessNetwork, type NetworkHealth } from "./health/verdict.ts";
import type { ObservedNode } from "./snapshot/observed-node.ts";

/** The time that a command has left if its first reading had to wait for a silent node. */
const leftMs = commandVerdict.timeoutMs - networkWatchLimits.answerMs;

/** Asks a fresh reader once, about a network whose reports depend on the time since the first reading. */
async function askOnce(nodesAt: (ms: number) => readonly ObservedNode[], timeoutMs = leftMs) {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const startMs = clock.monotonic();
  let health: NetworkHealth | undefined;
  const assess = (overdue?: readonly string[]): NetworkHealth => {
    const ms = clock.monotonic() - startMs;
    health = assessNetwork({ at: 1_000_000 + ms, nodes: nodesAt(ms) }, health, overdue);
    return health;
  };
  const { state, problems, inDoubt } = await world.settle(
    resolveDoubts(clock, assess, startMs + timeoutMs),
    { withinMs: 60_000 },
  );
  const titles = problems.map(({ title }) => title);
  return { state, titles, inDoubt, tookMs: clock.monotonic() - startMs };
}

/** A node whose peer id is its name. Its sections have only the fields that the checks read. */
function node(name: string, of: object = {}): ObservedNode {
  return { peer: name, tags: [`name=${name}`], offers: {}, access: "open", groups: {}, ...of };
}

const trio = ["a", "b", "c"];
const voter = (peer: string) => ({ peer, kind: "data", voting: true, bonded: true, version: 1 });

/** The members of the group `ledger`, which `a` leads. */
function ledger(of: object = {}, ofMembers: Record<string, object> = {}): ObservedNode[] {
  const members = trio.map((peer) => [`${peer}#1`, { ...voter(peer), ...ofMembers[peer] }]);
  return trio.map((me) => {
    const role = me === "a" ? "leader" : "follower";
    const g = membership(me, trio, { role, members: Object.fromEntries(members), ...of });
    return node(me, { groups: { g } });
  });
}

function machine(name: string, of: object): ObservedNode {
  const empty = { spaces: ["default"], isDurable: false, health: "ok", records: [], holds: [] };
  return node(name, { placement: { node: { ...empty, ...of } } });
}

function consumer(of: object = {}): ObservedNode {
  return node("reader", { streams: { produced: {}, consumed: { 1: consumedStream("news", of) } } });
}

function producer(of: object = {}): ObservedNode {
  const streams = { produced: { news: producedStream("news", of) }, consumed: {} };
  return node("writer", { offers: { "stream.producer": ["news"] }, streams });
}

const dataNode = { space: "default", group: "g", role: "leader", durable: true, origin: "o" };
const frozen = [node("a", { connections: { b: {} } }), node("b", { access: "silent" })];
const cutOff = [node("a", { connections: {} }), node("b", { access: "silent" })];
const electing = ledger({ online: false });
const report = {
  name: "cold",
  severity: "warning",
  title: "It is cold",
  message: "it has 2 °C",
  remedy: "heat",
  facts: {},
  since: 0,
};
const failedDial = { at: 1, ok: false, tried: [{ address: "/memory/2", reason: "refused" }] };

/** The function that gives a problem its grace period, the title of the problem, and reports that show it. */
const cases: [finder: string, title: string, nodes: ObservedNode[]][] = [
  [
    "data.ts missing",
    "No running data node has the shared data",
    [machine("a", { records: [{ name: "default", state: "founded" }] })],
  ],
  [
    "data.ts withoutDataNode",
    "The network has no data node",
    [node("web", { dataClient: { state: "waiting" } })],
  ],
  [
    "data.ts unserved",
    "No data node serves requests",
    ledger().map((one) =>
      node(one.peer, { ...one, dataNode: [{ ...dataNode, problem: "it is stuck" }] }),
    ),
  ],
  [
    "failure-domains.ts failureDomainProblems",
    "The key space depends on one failure domain",
    [
      {
        ...node("a", { dataNode: [dataNode] }),
        ...machine("a", {
          failureDomain: "east",
          holds: [{ space: "default", leads: { term: 1, members: [voter("a")] } }],
        }),
      },
      machine("b", { failureDomain: "west" }),
    ],
  ],
  ["groups.ts behind", "c is behind in ledger", ledger({}, { c: { lag: 5_000 } })],
  ["groups.ts notStarted", "ledger has not started", ledger({ online: false, members: {} })],
  ["groups.ts withoutLeader", "ledger has no leader", electing],
  [
    "groups.ts heldBack",
    "ledger uses no feature of the latest release yet",
    ledger({}, { a: { version: 2 } }),
  ],
  ["nodes.ts lostReader", "No node can be reached from here", [node("a", { access: "silent" })]],
  ["nodes.ts unanswering", "b does not answer", cutOff],
  [
    "nodes.ts absentVoter",
    "c is missing from ledger",
    ledger({}, { c: { bonded: false, name: "c" } }).slice(0, 2),
  ],
  ["nodes.ts dark", "1 of 2 nodes cannot be inspected", frozen],
  ["nodes.ts dark", "1 of 1 node cannot be inspected", [node("a", { access: "refused" })]],
  [
    "nodes.ts withoutDiagnostics",
    "1 of 1 node has no diagnostics service",
    [node("a", { access: "refused", failureCode: "UNSUPPORTED" })],
  ],
  ["nodes.ts unread", "1 of 1 node has not been read yet", [node("a", { access: "queued" })]],
  [
    "nodes.ts unreachable",
    "a cannot reach b",
    [node("a", { node: { now: 1, packages: {} }, dials: { b: [failedDial] } }), node("b")],
  ],
  ["reported.ts together", "It is cold", [node("a", { problems: { listed: [report] } })]],
  [
    "reported.ts omittedBy",
    "a has more problems than it can send",
    [node("a", { problems: { listed: [], omitted: { count: 1, severity: "warning" } } })],
  ],
  ["streams.ts withoutProducer", "news has no producer", [consumer()]],
  [
    "streams.ts incompatible",
    "reader cannot read news from writer",
    [producer({ version: 2 }), consumer({ refusals: { writer: "incompatible" } })],
  ],
  [
    "streams.ts refusedByAll",
    "reader receives nothing from news",
    [producer(), consumer({ refusals: { writer: "not-allowed" } })],
  ],
];

describe("a reader that asks once gets a lasting problem before the time limit of a command", () => {
  test.for(cases)("%s: %s", async ([, title, nodes]) => {
    const { titles, inDoubt, tookMs } = await askOnce(() => nodes);
    expect({ titles, inDoubt }).toEqual({ titles: [title], inDoubt: false });
    expect(tookMs).toBeGreaterThan(0);
    expect(tookMs).toBeLessThan(leftMs);
  });

  test("every problem that has a grace period is among these cases", () => {
    const folder = new URL("health/problems/", import.meta.url);
    const files = readdirSync(folder).filter((file) => !file.endsWith(".test.ts"));
    const uncovered = cases.map(([finder]) => finder);
    const missing = files.flatMap((file) => {
      const source = readFileSync(new URL(file, folder), "utf8");
      return [...source.matchAll(/(?<!\.)\bgraceMs(?:,| \}|: (?!0\b))/g)].flatMap(({ index }) => {
        const name = [...source.slice(0, index).matchAll(/^(?:export )?function (\w+)/gm)].at(-1);
        const finder = `${file} ${name?.[1]}`;
        if (!uncovered.includes(finder)) return [finder];
        uncovered.splice(uncovered.indexOf(finder), 1);
        return [];
      });
    });
    expect(missing).toEqual([]);
    // `dark` chooses between two grace periods in one place.
    expect(uncovered).toEqual(["nodes.ts dark"]);
  });
});

test("a healthy network is not waited for, and a doubt only until it ends", async () => {
  expect(await askOnce(() => ledger())).toMatchObject({ state: "healthy", tookMs: 0 });
  expect(await askOnce((ms) => (ms < 1_000 ? electing : ledger()))).toMatchObject({
    state: "healthy",
    tookMs: 1_000,
  });
});

test("a later doubt neither prolongs the wait nor counts", async () => {
  const nodesAt = (ms: number) => (ms < 1_000 ? electing : [...ledger(), consumer()]);
  expect(await askOnce(nodesAt)).toMatchObject({ state: "healthy", inDoubt: true, tookMs: 1_000 });
});

test("at the time limit, the first doubts count and later doubts do not", async () => {
  const nodesAt = (ms: number) => (ms < 2_000 ? frozen : [...frozen, consumer()]);
  expect(await askOnce(nodesAt, 3_000)).toMatchObject({
    state: "degraded",
    titles: ["1 of 3 nodes cannot be inspected"],
    tookMs: 3_000,
  });
});

test("a doubt is still waited for if its description changes", async () => {
  const after = async (nodes: readonly ObservedNode[]) =>
    (await askOnce((ms) => (ms < 3_000 ? frozen : nodes))).titles;
  expect(await after(cutOff)).toEqual(["b does not answer"]);
  expect(await after([node("c", { access: "silent" })])).toEqual([
    "No node can be reached from here",
  ]);
});

test("a node that cannot be dialled is only a notice, unless it is a member of a group", async () => {
  const hidden = { access: "silent", hasNoAddress: true };
  expect(await askOnce(() => [...ledger(), node("page", hidden)])).toMatchObject({
    state: "healthy",
    titles: ["Clients without an address cannot be inspected"],
    tookMs: 0,
  });
  const { state } = await askOnce(() => [...ledger().slice(0, 2), node("c", hidden)]);
  expect(state).toBe("degraded");
});
