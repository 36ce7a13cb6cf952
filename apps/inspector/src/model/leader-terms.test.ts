import { expect, test } from "vitest";
import type { NodeEvent } from "./fact.ts";
import { leaderTermsOf } from "./leader-terms.ts";

const [a = "", b = "", c = ""] = [..."abc"].map((digit) => digit.repeat(64));

function event(at: number, peer: string, name: string, facts: NodeEvent["facts"]): NodeEvent {
  return { kind: "event", at, peer, name, facts, startedAt: 0, sequence: at };
}

const term = { group: "g", term: 6 };
const elected = [a, b, c].map((peer) =>
  event(10, peer, "group.leader-changed", { ...term, leader: a }),
);
const lostAt = (...events: NodeEvent[]) => leaderTermsOf([...elected, ...events], "g")[0]?.lostAt;
const lost = (at: number, peer: string) => event(at, peer, "group.leader-lost", term);
const departed = event(30, c, "peer.departed", { peer: a });

test("a term ends with its leader, although most members are dead and report nothing", () => {
  expect(lostAt(lost(20, c), departed)).toBe(20);
  expect(lostAt(departed)).toBe(30);
  expect(lostAt(lost(25, a))).toBe(25);
});

test("a member that is cut off does not end the term of a living leader", () => {
  expect(lostAt(lost(20, c), departed, event(31, a, "peer.departed", { peer: c }))).toBeUndefined();
  expect(leaderTermsOf([...elected, lost(20, c), departed], "g", 6)[0]?.lostAt).toBeUndefined();
});
