import { expect, test } from "vitest";
import { membership } from "../../../test/operations/sections.ts";
import { groupsOf } from "./groups.ts";

const trio = ["a", "b", "c"];

function groupOf(reports: Record<string, object>) {
  const nodes = Object.entries(reports).map(([peer, differs]) => ({
    peer,
    groups: { g: membership(peer, trio, differs) },
  }));
  return groupsOf(nodes)[0];
}

test("a follower that is online counts before a leader that is cut off", () => {
  const group = groupOf({
    a: { role: "leader", leader: "a#1", online: false },
    b: { leader: "c#1", term: 2 },
  });
  expect(group).toMatchObject({ leader: "c", best: { peer: "b", term: 2 } });
});

test("a node that has lost its data does not speak for the member that it was", () => {
  const emptied = { me: "b#2", instance: "", online: false, members: {} };
  const members = groupOf({ a: { role: "leader" }, b: emptied })?.members;
  expect(members?.map(({ id, own }) => [id, own?.me])).toEqual([
    ["a#1", "a#1"],
    ["b#1", undefined],
    ["c#1", undefined],
  ]);
});

test("observers and members of another instance are listed, but are not counted as voters", () => {
  const group = groupOf({
    a: { role: "leader" },
    d: { ...membership("d", ["d"]), instance: "another" },
    e: { preference: "observer", source: "a#1", lag: 4, lastIndex: 5 },
  });
  expect(group?.voters).toBe(3);
  expect(group?.members.slice(3)).toMatchObject([
    { peer: "d", bonded: false },
    { peer: "e", kind: "observer", bonded: true, lag: 4 },
  ]);
});

/** The members of a group in which `d` has joined after `c`, which is called `db-3`, was lost. */
function afterLoss(lost: { readonly voting: boolean }, newName: string) {
  const member = { kind: "data", voting: true, bonded: true };
  const members = {
    "a#1": { ...member, peer: "a", name: "db-1" },
    "c#1": { ...member, peer: "c", name: "db-3", bonded: false, ...lost },
    "d#1": { ...member, peer: "d", name: newName, voting: !lost.voting },
  };
  return groupOf({ a: { role: "leader", members } });
}

test("a member that was replaced under its name is listed for as long as it has a vote", () => {
  const voting = afterLoss({ voting: true }, "db-3");
  expect(voting).toMatchObject({ voters: 2, present: 1, missing: ["c"] });
  expect(voting?.members.filter(({ isReplaced }) => isReplaced)).toMatchObject([{ peer: "c" }]);
  const demoted = afterLoss({ voting: false }, "db-3");
  expect(demoted?.members.map(({ peer }) => peer)).toEqual(["a", "d"]);
});

test("a lost member stays listed without a vote if no other member has its name", () => {
  const members = afterLoss({ voting: false }, "db-4")?.members;
  expect(members?.map(({ name }) => name)).toEqual(["db-1", "db-4", "db-3"]);
});

test("a member has one role", () => {
  const { members } = membership("a", trio);
  const learner = { peer: "d", kind: "data", voting: false, bonded: true };
  const group = groupOf({
    a: { role: "leader", members: { ...members, "d#1": learner } },
    b: {},
    d: {},
    e: { preference: "observer" },
  });
  const roles = group?.members.map(({ role }) => role);
  expect(roles).toEqual(["leader", "follower", "voter", "learner", "observer"]);
});

test("the lag of a member agrees with the positions, although they were read at different times", () => {
  const listed = Object.entries(membership("a", trio).members);
  const members = Object.fromEntries(listed.map(([id, one]) => [id, { ...one, lag: 12 }]));
  const lagsWith = (b: object) =>
    groupOf({ a: { role: "leader", term: 2, lastIndex: 3_835, members }, b })?.members.map(
      ({ lag }) => lag,
    );
  // The third member has not reported, so only the leader knows its lag.
  expect(lagsWith({ term: 2, lastIndex: 3_840 })).toEqual([0, 0, 12]);
  expect(lagsWith({ term: 2, lastIndex: 3_830 })).toEqual([0, 5, 12]);
});
