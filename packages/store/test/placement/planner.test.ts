import { describe, expect, test } from "vitest";
import { placement } from "../../src/config.ts";
import { ClusterState } from "../../src/server/placement/planner/cluster-state.ts";
import { Planner, type PollRound } from "../../src/server/placement/planner/planner.ts";
import { assertMayFound, assertOrderIsSafe } from "../../src/server/placement/planner/rules.ts";
import { leader, node, record, replica, round } from "./reports.ts";

const { replaceAfterMs, stableMs, copyStallMs } = placement;
const newPlanner = () => new Planner(replaceAfterMs);

/** Gives one planner these rounds in turn, and returns the orders of each round as text. */
function ordersIn(...rounds: PollRound[]): string[][] {
  const planner = newPlanner();
  return rounds.map((one) =>
    [...planner.plan(one).orders].flatMap(([peer, orders]) =>
      orders.map((order) => `${peer}: ${order.kind} ${"peer" in order ? order.peer : order.space}`),
    ),
  );
}

const ordersOf = (...situation: Parameters<typeof round>) => ordersIn(round(...situation)).flat();

const follower = node([replica()]);
const arriving = replica({ instance: "", isBlank: true, isOnline: false });
const ledBy = (members: Parameters<typeof leader>[0]) => node([leader(members)]);
const complete = { a: ledBy({ voters: "abc" }), b: follower, c: follower };
const withoutC = { a: ledBy({ voters: "abc", absent: "c" }), b: follower };
const oneShort = { a: ledBy({ voters: "ab" }), b: follower };
const both = { spaces: ["events", "jobs"] };

describe("founding", () => {
  const empty = { a: node(), b: node(), c: node() };
  const recordsAfter = (...[nodes, differs]: Parameters<typeof round>) =>
    newPlanner().plan(round(nodes, { spaces: [], ...differs })).spaces;

  test("a new space gets three founders", () => {
    expect(recordsAfter(empty)).toEqual([record("founding", { founders: ["a", "b", "c"] })]);
  });

  test("no space is founded while a data node is silent", () => {
    expect(recordsAfter(empty, { silent: "d" })).toEqual([]);
  });

  test("no space is founded while a data node has its data, even in memory", () => {
    expect(recordsAfter({ ...empty, d: node([replica()], { isDurable: false }) })).toEqual([]);
  });

  test("no space is founded with fewer founders than any of its data nodes asks for", () => {
    expect(recordsAfter({ a: node([], { founders: 1 }), b: node() })).toEqual([]);
  });

  test.each([
    ["an earlier state", record("founded"), record("wanted")],
    ["an earlier generation", record("founded", { generation: 1 }), record("retired")],
    [
      "other founders",
      record("founding", { founders: ["a"] }),
      record("founding", { founders: ["d"] }),
    ],
  ])(
    "a data node that remembers %s does not change the committed record",
    (_, committed, stale) => {
      expect(recordsAfter({ d: node([], { records: [stale] }) }, { spaces: [committed] })).toEqual([
        committed,
      ]);
    },
  );

  test("the planner never founds the default space", () => {
    expect(recordsAfter({ a: node([], { spaces: ["default"], founders: 1 }) })).toEqual([]);
  });

  test.each([record("founded"), record("retired"), record("founding", { founders: ["x"] })])(
    "a space that only one data node remembers as $state is not founded again",
    (remembered) => {
      expect(recordsAfter({ ...empty, d: node([], { records: [remembered] }) })).toEqual([
        remembered,
      ]);
    },
  );
});

test("a space whose holder was dismissed is not intact once a successor has started", () => {
  const intactWith = (others = {}) => newPlanner().plan(round({ ...oneShort, ...others })).intact;
  expect([intactWith(), intactWith({ d: node() })]).toEqual([["events"], []]);
  expect(intactWith({ d: node([], { health: "sick" }) })).toEqual([]);
  expect(intactWith({ d: node([], { quotaBytes: 1 }) })).toEqual([]);
});

describe("deleting", () => {
  test("only the replica outside a complete space is deleted, and the order names the leader's position", () => {
    const { orders } = newPlanner().plan(round({ ...complete, d: follower }));
    const completeAt = { instance: "first", term: 2, position: 9 };
    expect([...orders]).toEqual([["d", [{ kind: "release", space: "events", completeAt }]]]);
  });

  test("a former holder keeps its data while a voter is absent", () => {
    expect(ordersOf({ ...withoutC, d: follower })).toEqual([]);
  });

  test("the data of another instance is kept", () => {
    expect(ordersOf({ ...complete, d: node([replica({ instance: "second" })]) })).toEqual([]);
  });

  test("a space with a split brain is left alone", () => {
    const d = node([{ ...leader({ voters: "d", term: 1 }), instance: "second" }]);
    expect(ordersOf({ ...complete, d, e: follower })).toEqual([]);
  });

  test("the members that a deposed leader reports do not count", () => {
    expect(ordersOf({ ...complete, d: ledBy({ voters: "abd", term: 1 }) })).toEqual([
      "d: release events",
    ]);
  });

  test("a retired space gets no orders", () => {
    expect(ordersOf({ ...complete, d: follower }, { spaces: [record("retired")] })).toEqual([]);
  });
});

describe("copying", () => {
  test("a replica moves by reserving room, joining and catching up, before its source is dismissed", () => {
    const a = ledBy({ voters: "abc", learners: "d" });
    const steps = [
      { d: node() },
      { d: node([arriving]) },
      { a, d: node([arriving]) },
      { a, d: follower },
    ];
    expect(
      ordersIn(...steps.map((step) => round({ ...complete, ...step }, { drained: "c" }))),
    ).toEqual([["d: hold events"], ["d: hold events", "a: admit d"], [], ["a: dismiss c"]]);
  });

  test.each([
    ["is too small", node([], { quotaBytes: 12 })],
    ["needs its room for another space", node([replica({ space: "jobs", neededBytes: 990 })])],
    ["is sick", node([], { health: "sick" })],
    ["is in memory", node([], { isDurable: false })],
    ["does not list the space", node([], { spaces: [] })],
    ["has another instance of the space", node([replica({ instance: "second" })])],
  ])("a data node that %s gets no copy", (_, d) => {
    expect(ordersOf({ ...oneShort, d })).toEqual([]);
  });

  test("a drained data node gets no copy", () => {
    expect(ordersOf({ ...oneShort, d: node() }, { drained: "d" })).toEqual([]);
  });

  test("a space gets no second target while its first copy has not begun", () => {
    const same = round({ ...oneShort, d: node(), e: node() });
    expect(ordersIn(same, same)).toEqual([["d: hold events"], ["d: hold events"]]);
  });

  const jobs = node([{ ...leader({ voters: "ef" }), space: "jobs" }], { spaces: ["jobs"] });

  test("two spaces are not sent to one target at once", () => {
    expect(ordersOf({ ...oneShort, d: node([], both), e: jobs })).toEqual(["d: hold events"]);
  });

  test("a target gets no second copy while the space of its first has no leader, unless that lasts", () => {
    const others = { b: follower, d: node([arriving], both), e: jobs };
    const copying = round({ ...others, a: ledBy({ voters: "ab", learners: "d" }) });
    const leaderless = (nowMs: number) => round(others, { silent: "a", nowMs });
    const later = [leaderless(0), leaderless(stableMs - 1), leaderless(stableMs)];
    expect(ordersIn(copying, ...later)).toEqual([[], [], [], ["d: hold jobs"]]);
    // A planner that takes over meanwhile has never seen the first copy.
    expect(ordersIn(...later)).toEqual([[], [], ["d: hold jobs"]]);
  });

  test("an absent holder keeps its place for `replaceAfterMs`, and an election does not restart that wait", () => {
    const at = (nowMs: number) => round({ ...withoutC, d: node() }, { nowMs });
    const election = round({ a: follower, b: follower, d: node() }, { nowMs: 1_000 });
    expect(ordersIn(at(0), election, at(replaceAfterMs - 1), at(replaceAfterMs))).toEqual([
      [],
      [],
      [],
      ["d: hold events"],
    ]);
  });

  test("a copy that does not begin is an obstacle, and every other target is tried", () => {
    const planner = newPlanner();
    const nodes = { a: ledBy({ voters: "a" }), b: node(), c: node(), d: node() };
    const planAt = (nowMs: number) => planner.plan(round(nodes, { nowMs }));
    expect(planAt(0).obstacles).toEqual([]);
    expect(planAt(stableMs).obstacles).toMatchObject([
      { message: expect.stringContaining("to b does not begin") },
    ]);
    const targets = [1, 2].flatMap((wait) => [...planAt(wait * replaceAfterMs).orders.keys()]);
    expect(targets).toEqual(["c", "d"]);
  });

  test("a copy is an obstacle only while it is stalled", () => {
    const planner = newPlanner();
    const a = ledBy({ voters: "a", learners: "b" });
    const obstaclesAt = (nowMs: number, done: number) => {
      const b = node([{ ...arriving, progress: { phase: "download", done, total: 9 } }]);
      return planner.plan(round({ a, b }, { nowMs })).obstacles;
    };
    expect(obstaclesAt(0, 1)).toEqual([]);
    expect(obstaclesAt(copyStallMs, 2)).toEqual([]);
    expect(obstaclesAt(2 * copyStallMs, 2)).toMatchObject([
      { space: "events", message: expect.stringContaining("to b makes no progress") },
    ]);
    expect(obstaclesAt(3 * copyStallMs, 3)).toEqual([]);
  });
});

describe("shrinking", () => {
  const four = { ...complete, a: ledBy({ voters: "abc", learners: "d" }), d: follower };

  test.each([
    ["absent", { a: ledBy({ voters: "abc", learners: "d", absent: "b" }) }],
    ["sick", { b: node([replica({ isSick: true })]) }],
  ])("no voter is dismissed while another holder is %s", (_, differs) => {
    expect(ordersOf({ ...four, ...differs }, { drained: "c" })).toEqual([]);
  });

  test("a drained leader first transfers its leadership", () => {
    expect(ordersOf(four, { drained: "a" })).toEqual(["a: hand-over b"]);
  });

  test("`replicas` is lowered only when every holder has answered and asks for that", () => {
    const [a, b] = [
      { ...complete.a, replicas: 1 },
      { ...follower, replicas: 1 },
    ] as const;
    expect(ordersOf({ a, b })).toEqual([]);
    expect(ordersOf({ a, b, c: follower })).toEqual([]);
    expect(ordersOf({ a, b, c: b })).toEqual(["a: resize events"]);
  });

  test.each([
    ["no other data node can take its replica", complete, "needs another data node"],
    ["its space has no leader", { c: follower }, "has no leader"],
    ["it is silent, and a space has no leader", { b: follower }, "has no leader"],
    ["it is in memory", { c: node([], { isDurable: false }) }, "in memory"],
  ])("a data node cannot be drained if %s", (_, nodes, reason) => {
    expect(newPlanner().whyNotDrain("c", round(nodes))).toContain(reason);
  });

  test("a refused or blocked drain names the holder that does not answer", () => {
    const named = /There is no answer from c$/;
    expect(newPlanner().whyNotDrain("b", round(withoutC))).toMatch(named);
    expect(
      newPlanner()
        .plan(round(withoutC, { drained: "b" }))
        .drains.get("b")?.reason,
    ).toMatch(named);
    expect(newPlanner().whyNotDrain("b", round(complete))).not.toContain("no answer");
  });

  test("a drain is done only when the data node is not a member and has no files", () => {
    const stateIn = (nodes: Parameters<typeof round>[0]) =>
      newPlanner()
        .plan(round(nodes, { drained: "d" }))
        .drains.get("d")?.state;
    expect(stateIn({ ...complete, a: ledBy({ voters: "abcd", absent: "d" }) })).toBe("moving");
    expect(stateIn({ ...withoutC, d: follower })).toBe("blocked");
    expect(stateIn({ ...complete, d: node() })).toBe("done");
  });
});

describe("balancing", () => {
  const uneven = { ...complete, d: node([], { failureDomain: "other" }) };
  const spaces = [record("founded"), record("founded", { name: "jobs" })];
  const nowAndLater = (nodes: Parameters<typeof round>[0]) =>
    ordersIn(round(nodes, { spaces }), round(nodes, { spaces, nowMs: stableMs }));

  test("it begins once no data node has come or gone for a while", () => {
    expect(nowAndLater(uneven)).toEqual([[], ["d: hold events"]]);
  });

  test("it moves nothing for a small gain", () => {
    expect(nowAndLater({ ...complete, d: node([], { quotaBytes: 1_100 }) })).toEqual([[], []]);
  });

  test("it never takes away most of the quota of a space", () => {
    expect(nowAndLater({ ...uneven, d: { ...uneven.d, quotaBytes: 400 } })).toEqual([[], []]);
  });

  test.each([
    ["has no leader", replica()],
    ["waits for an absent holder", leader({ voters: "efg", absent: "g" })],
    ["is being copied", leader({ voters: "ef", learners: "g" })],
  ])("it waits while another space %s", (_, held) => {
    const e = node([{ ...held, space: "jobs" }], { spaces: ["jobs"] });
    expect(nowAndLater({ ...uneven, e })).toEqual([[], []]);
  });
});

describe("the assertions", () => {
  const release = { kind: "release", space: "events" } as const;

  test.each([
    ["the replica of a member is never deleted", complete, "c", release],
    ["only when its space is complete", { ...withoutC, d: follower }, "d", release],
    ["only a space with a leader", { d: follower }, "d", release],
    ["a voter is dismissed only", complete, "a", { kind: "dismiss", space: "events", peer: "c" }],
  ] as const)("refuse an unsafe order: %s", (rule, nodes, peer, order) => {
    const cluster = new ClusterState(round(nodes).reports, new Set(), new Map());
    expect(() => assertOrderIsSafe(peer, order, cluster)).toThrow(rule);
  });

  test.each([
    ["every data node has answered", { silent: ["a"] }],
    ["founded only once", { records: [record("founded")] }],
    ["no data node has its data", { reports: round(complete).reports }],
  ])("refuse an unsafe founding: %s", (rule, differs) => {
    const known = { reports: new Map(), silent: [], records: [], ...differs };
    expect(() => assertMayFound("events", known)).toThrow(rule);
  });
});

describe("levels", () => {
  const risen = { a: ledBy({ voters: "ab", level: 2 }), b: follower, c: node() };

  test("a data node that does not know the level of a space is passed over", () => {
    expect(ordersOf({ ...risen, d: node([], { latestLevel: 2 }) })).toEqual(["d: hold events"]);
  });

  test("a planned copy is given up when the level rises beyond its target", () => {
    const before = round({ ...oneShort, c: node() });
    expect(ordersIn(before, round(risen))).toEqual([["c: hold events"], []]);
  });

  test("a space that has only an old data node to go to names it, and is not intact", () => {
    const { obstacles, intact } = newPlanner().plan(round(risen));
    expect(obstacles[0]?.message).toContain("level 2, which the release of c does not know");
    expect(intact).toEqual([]);
  });
});
