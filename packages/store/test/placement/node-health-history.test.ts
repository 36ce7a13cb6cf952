import { describe, expect, test } from "vitest";
import { placement } from "../../src/config.ts";
import { Planner, type PollRound } from "../../src/server/placement/planner/planner.ts";
import type { PlacementNodeReport } from "../../src/server/placement/planner/reports.ts";
import { leader, node, replica, round } from "./reports.ts";

const { replaceAfterMs, probationMs, stableMs } = placement;
const follower = node([replica()]);
const at = (nowMs: number, nodes: Parameters<typeof round>[0], drained = "") =>
  round(nodes, { nowMs, drained });

describe.each(["stays", "moves"])("while the planner %s", (mode) => {
  /** Returns the orders of the last round. A planner that moves does so between the two lists of rounds. */
  function ordersAfter(earlier: PollRound[], later: PollRound[]): string[] {
    const first = new Planner(replaceAfterMs);
    const record =
      earlier.map((one) => first.plan(one)).at(-1)?.healthHistory ?? expect.unreachable();
    const ageMs = (later[0]?.nowMs ?? 0) - (earlier.at(-1)?.nowMs ?? 0);
    const stale = { record: { lapses: [], absences: [] }, ageMs: ageMs + 1 };
    const withCopy = ([peer, report]: [string, PlacementNodeReport]) =>
      [peer, { ...report, attendance: peer === "b" ? { record, ageMs } : stale }] as const;
    const next = mode === "moves" ? new Planner(replaceAfterMs) : first;
    const plans = later.map((one) =>
      next.plan({ ...one, reports: new Map([...one.reports].map(withCopy)) }),
    );
    return [...(plans.at(-1)?.orders ?? [])].flatMap(([peer, orders]) =>
      orders.map((order) => `${order.kind} ${"peer" in order ? order.peer : peer}`),
    );
  }

  const inBoth = (held = replica()) => node([held, { ...held, space: "jobs" }]);
  const uneven = {
    a: inBoth(leader({ voters: "abc" })),
    b: { ...inBoth(), health: "strained" },
    c: inBoth(),
  } as const;

  test.each([
    ["absent", { a: inBoth(leader({ voters: "abc", absent: "c" })) }],
    ["sick", { c: { ...uneven.c, health: "sick" } }],
    ["frozen", { c: { ...uneven.c, interruptedAgoMs: 0 } }],
  ] as const)("a data node that was %s gets no leadership for ten minutes", (_, fault) => {
    const ordersAt = (nowMs: number) =>
      ordersAfter([at(0, { ...uneven, ...fault })], [at(1_000, uneven), at(nowMs, uneven)]);
    expect([ordersAt(probationMs - 1), ordersAt(probationMs)]).toEqual([[], ["hand-over c"]]);
  });

  const present = { a: node([leader({ voters: "abc" })]), b: follower, c: follower, d: node() };
  const absent = { ...present, a: node([leader({ voters: "abc", absent: "c" })]) };
  const copied = { ...present, a: node([leader({ voters: "abc", learners: "d" })]), d: follower };
  const frozen = { ...follower, interruptedAgoMs: 0 };

  test("a drained leader hands over to a data node on probation", () => {
    const earlier = [at(0, { ...present, b: frozen, c: frozen })];
    expect(ordersAfter(earlier, [at(1_000, copied, "a")])).toEqual(["hand-over b"]);
  });

  test("balancing does not move a leader's replica while all its successors are on probation", () => {
    const loaded = { ...present, a: { ...present.a, quotaBytes: 20 } };
    const earlier = [at(0, { ...loaded, b: frozen, c: frozen })];
    const ordersAt = (nowMs: number) =>
      ordersAfter(earlier, [at(1_000, loaded), at(nowMs, loaded)]);
    expect([ordersAt(probationMs - 1), ordersAt(probationMs)]).toEqual([[], ["hold d"]]);
  });

  test.each([
    [replaceAfterMs - 1, ["hold d"]],
    [replaceAfterMs, []],
  ])("two absences of 70 seconds with %i ms between them lead to %j", (breakMs, orders) => {
    const earlier = [at(0, absent), at(69_000, absent), at(70_000, present)];
    const againMs = 70_000 + breakMs;
    const later = [at(againMs, present), at(againMs, absent), at(againMs + 70_000, absent)];
    expect(ordersAfter(earlier, later)).toEqual(orders);
  });

  test("an overdue holder that returns during the copy is dismissed, and must be steady to get a replica again", () => {
    const earlier = [at(0, absent), at(replaceAfterMs, absent)];
    const returned = at(replaceAfterMs, copied);
    expect(ordersAfter(earlier, [returned])).toEqual(["dismiss c"]);
    const replaced = {
      ...copied,
      a: node([leader({ voters: "abd" })]),
      c: node([], { failureDomain: "other" }),
    };
    const ordersIn = (ms: number) =>
      ordersAfter(earlier, [returned, at(replaceAfterMs + ms, replaced)]);
    expect([ordersIn(stableMs), ordersIn(replaceAfterMs)]).toEqual([[], ["hold c"]]);
  });

  test("a space does not shrink while the only data node that asks for five replicas restarts", () => {
    const five = { ...copied, a: node([leader({ voters: "abcde", replicas: 5 })]), e: follower };
    const earlier = [at(0, { ...five, f: node([], { replicas: 5 }) }), at(0, five)];
    expect(ordersAfter(earlier, [at(replaceAfterMs - 1, five)])).toEqual([]);
    expect(ordersAfter(earlier, [at(replaceAfterMs, five)])).toEqual(["resize a"]);
  });
});
