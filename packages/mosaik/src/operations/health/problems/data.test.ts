import type { DataNodeReport } from "@mosaik/store/internal";
import { expect, test } from "vitest";
import { spaceOffer } from "../../../../../store/src/client/offers.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { assessNetwork } from "../verdict.ts";

function node(name: string, of: Partial<ObservedNode> = {}): ObservedNode {
  return { peer: name, tags: [`name=${name}`], offers: {}, access: "open", groups: {}, ...of };
}

function dataNode(name: string, of: Partial<DataNodeReport> = {}): ObservedNode {
  const counts = { clients: 0, watches: 0, collections: 0, entries: 0, bytes: 0, leases: 0 };
  const head = { origin: "o", epoch: 1, version: 1, now: 1 };
  return node(name, {
    dataNode: [
      { space: "default", group: "g", role: "leader", durable: true, ...head, ...counts, ...of },
    ],
  });
}

const assess = (...nodes: ObservedNode[]) => assessNetwork({ at: 1_000_000, nodes });
const offers = { keyspace: ["id"], "keyspace.name": [spaceOffer("default").id] };
const idle = { reads: 0, writes: 0, flows: [], recorders: [] };
const waiting = node("web-1", { dataClient: { ...idle, state: "waiting" } });

test("a network without data nodes has a problem only if a client waits for one", () => {
  expect(assess(node("web-1", { dataClient: { ...idle, state: "unused" } })).problems).toEqual([]);
  expect(assess(waiting).problems).toMatchObject([
    {
      severity: "error",
      title: "The network has no data node",
      evidence: "web-1 cannot use collections, queues, locks or schedules",
      remedy: expect.stringContaining("mosaik node --dir"),
    },
  ]);
});

test("data nodes that all hold nothing are one error, whether or not a client waits", () => {
  const empty = (space: string) =>
    node("db-1", {
      placement: {
        node: {
          spaces: [space],
          isDurable: true,
          quotaBytes: 1e9,
          founders: 3,
          health: "ok",
          wantsToLeave: false,
          records: [],
          holds: [],
        },
      },
    });
  const outage = (remedy: string) => ({
    state: "failing",
    problems: [
      {
        title: "No running data node has the shared data",
        remedy: expect.stringContaining(remedy),
      },
    ],
  });
  expect(assess(empty("default"))).toMatchObject(outage("without --join-only"));
  expect(assess(empty("default"), waiting)).toMatchObject(outage("without --join-only"));
  expect(assess(empty("events"))).toMatchObject(outage('with "default" in --space'));
  const holder = node("db-2", { access: "opening", offers });
  expect(assess(empty("default"), holder).problems).toEqual([]);
});

test("a data node that cannot be inspected still counts", () => {
  const closed = node("db-1", { access: "opening", offers });
  expect(assess(waiting, closed).problems).toEqual([]);
});

test("the only data node's disappearance and its waiting clients are one problem", () => {
  const gone = { "db-1": { tags: ["name=db-1"], offers, at: 900_000 } };
  expect(assess({ ...waiting, disappeared: gone }).problems).toMatchObject([
    { title: "The network has no data node", remedy: "start db-1 again" },
  ]);
});

test("a new reader counts the grace period from the data node's disappearance", () => {
  /** The states that a reader shows in its first seconds, if the node disappeared some time before it began. */
  const statesAfter = (goneForMs: number) => {
    const gone = { "db-1": { tags: ["name=db-1"], offers, at: 1_000_000 - goneForMs } };
    const nodes = [{ ...waiting, disappeared: gone }];
    let health = assessNetwork({ at: 1_000_000, nodes });
    return [500, 2_500, 6_000].map((ms) => {
      health = assessNetwork({ at: 1_000_000 + ms, nodes }, health);
      return health.state;
    });
  };
  expect(statesAfter(60_000)).toEqual(["failing", "failing", "failing"]);
  expect(statesAfter(3_000)).toEqual(["healthy", "failing", "failing"]);
});

test("data in memory is in the summary, and is a problem only beside data on disk", () => {
  const inMemory = dataNode("db-1", { durable: false });
  expect(assess(inMemory)).toMatchObject({
    state: "healthy",
    summary: "1 node, shared data in memory only, no problems",
  });
  expect(assess(inMemory, dataNode("db-2")).problems).toMatchObject([
    {
      title: "Data nodes in memory and on disk run in one network",
      remedy: expect.stringContaining("db-1"),
    },
  ]);
});

test("a client that has lost its key space is an error, even if the data nodes are healthy", () => {
  const { problems } = assess(
    dataNode("db-1"),
    node("web-1", { dataClient: { ...idle, state: "data-lost" } }),
  );
  expect(problems).toMatchObject([
    { severity: "error", title: "The data nodes have lost the shared data" },
  ]);
});

test("a key space warns near its quota, and is an error at it", () => {
  const quota = { limitBytes: 1e9, setBy: "db-1", capacityBytes: 1e9, areJobsHeld: false };
  const at = (usedBytes: number, level: "ok" | "nearly-full" | "full") =>
    assess(dataNode("db-1", { quota: { ...quota, usedBytes, level } })).problems;
  expect(at(7e8, "ok")).toEqual([]);
  expect(at(8e8, "nearly-full")).toMatchObject([
    { severity: "warning", evidence: "it uses 800 MB of 1000 MB, its share of the quota of db-1" },
  ]);
  expect(at(1e9, "full")).toMatchObject([{ severity: "error", title: "The key space is full" }]);
});

test("dead letters, stuck handlers, declined jobs and jobs without a worker are warnings", () => {
  const troubledQueues = [
    { name: "mails", deadLetters: 2, stuck: 1, unserved: 0, declined: 3 },
    { name: "reports", deadLetters: 0, stuck: 0, unserved: 7, declined: 0 },
  ];
  const { problems } = assess(dataNode("db-1", { troubledQueues }));
  expect(problems.map(({ severity, title }) => `${severity}: ${title}`).sort()).toEqual([
    "notice: The queue mails has dead letters",
    "warning: The queue mails has jobs that its workers cannot run",
    "warning: The queue mails has stuck handlers",
    "warning: The queue reports has jobs but no worker",
  ]);
});

test("each space is judged by itself, and named", () => {
  const quota = { limitBytes: 1e9, setBy: "db-2", capacityBytes: 1e9, areJobsHeld: false };
  const troubledQueues = [{ name: "mails", deadLetters: 2, stuck: 0, unserved: 0, declined: 0 }];
  const full = { ...quota, usedBytes: 1e9, level: "full" } as const;
  const { problems, summary } = assess(
    dataNode("db-1", { version: 9 }),
    dataNode("db-2", { space: "events", durable: false, quota: full, troubledQueues }),
  );
  expect(problems).toMatchObject([
    { title: "The space events is full", subject: { kind: "data", id: "events" } },
    { title: "The queue mails has dead letters" },
  ]);
  expect(summary).toBe("2 nodes, 2 spaces, the space events in memory only, 1 problem, 1 notice");
});

test("a client's trouble in one space is not blamed on another", () => {
  const spaces = [
    { space: "default", state: "served" },
    { space: "events", state: "data-lost" },
    { space: "evnts", state: "waiting" },
  ] as const;
  const client = node("web-1", { dataClient: { ...idle, state: "data-lost", spaces } });
  const { problems } = assess(dataNode("db-1"), dataNode("db-2", { space: "events" }), client);
  expect(problems).toMatchObject([
    {
      title: "The space evnts has no data node",
      evidence: expect.stringContaining("data nodes serve only default and events"),
    },
    { title: "The data nodes have lost the shared data in the space events" },
  ]);
});

test.each([
  ["finishing-jobs", false, "error", "none of their jobs starts"],
  ["frozen", true, "error", "they cannot be written"],
  ["moved", true, "error", "neither read nor written"],
  ["moved", false, "warning", "left a copy in default"],
  [undefined, true, "warning", "left a copy in events"],
] as const)(
  "an old move (source: %s, arriving: %s) is one %s",
  (phase, isArriving, severity, effect) => {
    const set = { collections: ["mails"], locks: [], elections: [], schedules: [] };
    const move = { id: 7, from: "default", to: "events", startedAt: 0, frozenAt: 0, set };
    const at = (now: number) =>
      assess(
        dataNode("db-1", { now, ...(phase && { move: { ...move, phase } }) }),
        dataNode("db-2", {
          now,
          space: "events",
          ...(isArriving && { move: { ...move, phase: "arriving" } }),
        }),
      ).problems;
    expect(at(59_000)).toEqual([]);
    expect(at(60_000)).toMatchObject([{ severity, evidence: expect.stringContaining(effect) }]);
  },
);

test("offers that are not the names of spaces are ignored", () => {
  const odd = node("db-1", {
    offers: { keyspace: ["id"], "keyspace.name": ["zz", "ff".repeat(32)] },
  });
  expect(assess(odd).summary).toBe("1 node, no problems");
});
