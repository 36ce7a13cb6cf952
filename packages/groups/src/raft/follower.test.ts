import { expect, it } from "vitest";
import { instance, leader, logOf, me, NodeFixture } from "../../test/raft/node-fixture.ts";
import type { InstanceId } from "./membership.ts";

it("a follower confirms and commits up to the end of an append, not of its own longer log", () => {
  const log = logOf(4, 1);
  const follower = new NodeFixture(me, log);
  follower.receive(leader, {
    kind: "append",
    instance,
    term: 2,
    prevIndex: 2,
    prevTerm: 1,
    entries: log.slice(2, 3),
    commit: 5,
    answered: true,
  });
  expect(follower.sent()).toMatchObject([
    { to: leader, message: { kind: "append-reply", accepted: true, index: 3 } },
  ]);
  expect(follower.node.status()).toMatchObject({ commit: 3, lastIndex: 5 });
});

const append = {
  kind: "append",
  instance,
  term: 1,
  prevTerm: 1,
  commit: 1,
  answered: true,
} as const;

it("a late append does not remove the entries that a follower has got since", () => {
  const log = logOf(4, 1);
  const follower = new NodeFixture(me, log);
  follower.receive(leader, { ...append, prevIndex: 2, entries: log.slice(2, 3) });
  expect(follower.node.status()).toMatchObject({ lastIndex: 5 });
});

it("a follower takes no entries of another instance, although their positions and terms fit", () => {
  const log = logOf(2, 1);
  const follower = new NodeFixture(me, log.slice(0, 2));
  const fitting = { ...append, prevIndex: 2, entries: log.slice(2) };
  follower.receive(leader, { ...fitting, instance: "another" as InstanceId });
  expect(follower.node.status()).toMatchObject({ instance, lastIndex: 2 });
  follower.receive(leader, fitting);
  expect(follower.node.status()).toMatchObject({ lastIndex: 3 });
});
