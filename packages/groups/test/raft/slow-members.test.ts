import { expect, it } from "vitest";
import { diskTimeoutElections } from "../../src/raft/limits.ts";
import { genesis, instance, leader, limits, me, NodeFixture, one, two } from "./node-fixture.ts";

const { heartbeatMs, minElectionMs, maxElectionMs } = limits;
const heartbeat = { kind: "heartbeat", instance, term: 1, commit: 1, round: 0 } as const;

function roleAfter(fixture: NodeFixture, ms: number): string {
  fixture.advance(ms);
  return fixture.node.status().role;
}

/** Grants the pre-vote or the vote of a candidate. */
function grant(fixture: NodeFixture, pre: boolean): void {
  const { term } = fixture.node.status();
  const ballot = pre ? term + 1 : term;
  for (const voter of [one, two])
    fixture.receive(voter, { kind: "vote-reply", instance, term, ballot, pre, granted: true });
  fixture.sent();
}

it("a follower waits longer after a delay of its own, but not after a delay of its leader", () => {
  const roles = [0, minElectionMs].map((delayMs) => {
    const fixture = new NodeFixture(me, [genesis]);
    fixture.receive(leader, heartbeat);
    fixture.advance(minElectionMs);
    fixture.node.step({ kind: "loop-delay", delayMs }, fixture.now);
    fixture.receive(leader, heartbeat);
    return roleAfter(fixture, maxElectionMs);
  });
  expect(roles).toEqual(["candidate", "follower"]);
});

it("a candidate whose votes did not arrive in time waits longer for the next votes", () => {
  const fixture = new NodeFixture(me, [genesis]);
  for (let attempt = 0; attempt < 2; attempt++) {
    fixture.advance(maxElectionMs);
    grant(fixture, true);
  }
  fixture.advance(2 * maxElectionMs);
  grant(fixture, false);
  expect(fixture.node.status()).toMatchObject({ role: "leader", term: 3 });
});

it("a leader whose own write is slow waits longer for silent followers, but not for ever", () => {
  const fixture = new NodeFixture(me, [genesis]);
  fixture.advance(maxElectionMs);
  for (const pre of [true, false]) grant(fixture, pre);
  fixture.node.step({ kind: "propose", id: 1, commands: [new Uint8Array(1)] }, fixture.now);
  fixture.node.take(); // the write begins, and never ends
  expect(roleAfter(fixture, minElectionMs + heartbeatMs)).toBe("leader");
  expect(roleAfter(fixture, (limits.timeoutFactorMax - 1) * minElectionMs)).toBe("follower");
});

it.each([
  ["one follower has stored more", 3, 1],
  ["no follower has stored more", 1, limits.timeoutFactorMax],
])("a leader whose disk hangs steps down although nothing commits, if %s", (_, stored, factor) => {
  const fixture = new NodeFixture(me, [genesis]);
  fixture.advance(maxElectionMs);
  for (const pre of [true, false]) grant(fixture, pre);
  fixture.node.step({ kind: "propose", id: 1, commands: [new Uint8Array(1)] }, fixture.now);
  fixture.node.take(); // the write begins, and never ends
  const reply = {
    kind: "append-reply",
    instance,
    term: 2,
    accepted: true,
    hintIndex: 0,
    hintTerm: 0,
  } as const;
  const endMs = fixture.now + factor * diskTimeoutElections * maxElectionMs;
  while (fixture.now <= endMs) {
    expect(fixture.node.status().role).toBe("leader");
    for (const voter of [leader, one, two])
      fixture.receive(voter, { ...reply, index: voter === one ? stored : 1 });
    fixture.advance(heartbeatMs);
  }
  expect(fixture.node.status().role).toBe("follower");
});

it("of two members whose pre-votes cross, only the member with the lower id goes on", () => {
  const request = { instance, term: 2, pre: true, forced: false, lastIndex: 1, lastTerm: 0 };
  const roles = [me, one].map((id) => {
    const fixture = new NodeFixture(id, [genesis]);
    fixture.advance(maxElectionMs);
    fixture.receive(id === me ? one : me, { kind: "vote-request", ...request });
    return fixture.node.status().role;
  });
  expect(roles).toEqual(["candidate", "follower"]);
});
