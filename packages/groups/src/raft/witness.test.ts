import { expect, it } from "vitest";
import {
  header,
  instance,
  leader,
  logOf,
  me,
  NodeFixture,
  one,
  two,
} from "../../test/raft/node-fixture.ts";
import { type MemberId, memberId } from "./membership.ts";

const append = {
  kind: "append",
  ...header,
  prevIndex: 1,
  prevTerm: 0,
  entries: [],
  commit: 1,
  answered: true,
} as const;

it("a voter testifies to its instance and term while it follows a leader", () => {
  const voter = new NodeFixture(me, logOf(0, 1));
  expect(voter.node.testimony).toBeUndefined();
  voter.receive(leader, append);
  expect(voter.node.testimony).toEqual({ instance, term: 1, member: me });
  voter.receive(one, { ...append, term: 2 });
  expect(voter.node.testimony).toEqual({ instance, term: 2, member: me });
});

it("a member that is no voter, or whose data was restored, does not testify", () => {
  const stranger = new NodeFixture(memberId("me", "2"), logOf(0, 1));
  stranger.receive(leader, append);
  expect(stranger.node.status().leader).toBe(leader);
  expect(stranger.node.testimony).toBeUndefined();
  const restored = new NodeFixture(me, logOf(0, 1), {}, {});
  restored.receive(leader, append);
  expect(restored.node.testimony).toBeUndefined();
});

it("a leader reads without a round only if its witnesses are voters of its term and instance, and a majority with it", () => {
  const fixture = new NodeFixture(me, logOf(0, 1));
  const indexWith = (members: readonly MemberId[], others = {}) =>
    fixture.node.witnessedReadIndex({
      instance,
      term: 2,
      has: (id) => members.includes(id),
      ...others,
    });
  fixture.advance(60_000);
  for (const pre of [true, false]) {
    fixture.sent();
    const reply = { kind: "vote-reply", instance, term: pre ? 1 : 2, pre, ballot: 2 } as const;
    for (const from of [one, two]) fixture.receive(from, { ...reply, granted: true });
  }
  expect(fixture.node.status().role).toBe("leader");
  // It has committed no entry of its own term yet.
  expect(indexWith([one, two])).toBeUndefined();
  fixture.sent();
  for (const from of [one, two])
    fixture.receive(from, {
      kind: "append-reply",
      instance,
      term: 2,
      accepted: true,
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    });
  expect(indexWith([one, two])).toBe(2);
  expect(indexWith([one])).toBeUndefined();
  expect(indexWith([one, me])).toBeUndefined();
  expect(indexWith([one, memberId("two", "2")])).toBeUndefined();
  expect(indexWith([one, two], { term: 1 })).toBeUndefined();
  expect(indexWith([one, two], { instance: "another" })).toBeUndefined();
});
