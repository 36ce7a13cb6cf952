import { expect, it } from "vitest";
import { instance, leader, logOf, me, NodeFixture } from "../../test/raft/node-fixture.ts";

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
