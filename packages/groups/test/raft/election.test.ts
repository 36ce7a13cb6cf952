import { describe, expect, it } from "vitest";
import { noData } from "../../src/raft/log.ts";
import { type MemberId, memberId, noInstance } from "../../src/raft/membership.ts";
import type { VoteReply, VoteRequest } from "../../src/raft/messages.ts";
import {
  genesis,
  header,
  instance,
  leader,
  limits,
  logOf,
  me,
  members,
  NodeFixture,
  one,
  three,
  two,
} from "./node-fixture.ts";

const answer = (reply: Pick<VoteReply, "pre" | "granted" | "ballot" | "term">): VoteReply => ({
  kind: "vote-reply",
  instance,
  ...reply,
});

/** A member that campaigned in the second term, was not elected, and campaigns in the third. */
function campaignsTwice(pre: boolean): NodeFixture {
  const fixture = new NodeFixture(me, [genesis]);
  for (const ballot of [2, 3]) {
    fixture.advance(limits.maxElectionMs);
    fixture.sent();
    if (pre && ballot === 3) break;
    for (const voter of [one, two]) {
      fixture.receive(voter, answer({ pre: true, granted: true, ballot, term: ballot - 1 }));
    }
    fixture.sent();
  }
  return fixture;
}

describe("a candidate", () => {
  it.each([true, false])("does not count refusals of an earlier ballot (pre-vote: %s)", (pre) => {
    const fixture = campaignsTwice(pre);
    const ballot = 2;
    for (const voter of [one, two, three]) {
      fixture.receive(voter, answer({ pre, granted: false, ballot, term: 2 }));
    }
    expect(fixture.node.status()).toMatchObject({ role: "candidate", term: pre ? 2 : 3 });
    for (const voter of [one, two]) {
      fixture.receive(voter, answer({ pre, granted: true, ballot: 3, term: pre ? 2 : 3 }));
    }
    fixture.sent();
    expect(fixture.node.status().role).toBe(pre ? "candidate" : "leader");
    expect(fixture.node.status().term).toBe(3);
  });

  it("gives up if too many refuse this ballot, and adopts a later term", () => {
    const fixture = campaignsTwice(false);
    for (const voter of [one, two, three]) {
      fixture.receive(voter, answer({ pre: false, granted: false, ballot: 3, term: 3 }));
    }
    expect(fixture.node.status()).toMatchObject({ role: "follower", term: 3 });
    const later = campaignsTwice(false);
    later.receive(one, answer({ pre: false, granted: false, ballot: 2, term: 7 }));
    expect(later.node.status()).toMatchObject({ role: "follower", term: 7 });
  });
});

describe.each([true, false])("a follower that has just heard its leader (pre-vote: %s)", (pre) => {
  function following(): NodeFixture {
    const fixture = new NodeFixture(me, logOf(1, 1));
    fixture.receive(leader, { kind: "heartbeat", ...header, commit: 1, round: 0 });
    fixture.sent();
    return fixture;
  }

  function ask(fixture: NodeFixture, from: MemberId, changes: Partial<VoteRequest> = {}) {
    const request = { instance, term: 2, pre, forced: false, lastIndex: 2, lastTerm: 1 };
    fixture.receive(from, { kind: "vote-request", ...request, ...changes });
    return fixture.sent().find(({ message }) => message.kind === "vote-reply")?.message;
  }

  it("votes for that leader in a later term", () => {
    expect(ask(following(), leader)).toMatchObject({ granted: true, term: pre ? 1 : 2 });
  });

  it("refuses another member, and keeps its term", () => {
    expect(ask(following(), one)).toMatchObject({ granted: false, term: 1 });
  });

  it("refuses a late request from the election that its leader has won", () => {
    expect(ask(following(), leader, { term: 1 })).toMatchObject({ granted: false });
  });

  it("refuses that leader if its log is behind", () => {
    expect(ask(following(), leader, { lastIndex: 1, lastTerm: 0 })).toMatchObject({
      granted: false,
    });
  });

  it("refuses that leader while its own data is in doubt", () => {
    const fixture = following();
    fixture.node.step({ kind: "duplicate-met" }, fixture.now);
    expect(ask(fixture, leader)).toMatchObject({ granted: false, term: 1 });
  });
});

describe("a leader that hears of a later term", () => {
  const reply = {
    kind: "append-reply",
    instance,
    accepted: true,
    hintIndex: 0,
    hintTerm: 0,
  } as const;

  /** The leader of the second term, whose log all members have. */
  function elected(): NodeFixture {
    const fixture = campaignsTwice(true);
    for (const pre of [true, false]) {
      const term = pre ? 2 : 3;
      for (const voter of [one, two])
        fixture.receive(voter, answer({ pre, granted: true, ballot: 3, term }));
      fixture.sent();
    }
    const { lastIndex: index, term } = fixture.node.status();
    for (const voter of [one, two, three]) fixture.receive(voter, { ...reply, term, index });
    fixture.sent();
    return fixture;
  }

  it("leads on in the next one, by an election at once", () => {
    const fixture = elected();
    fixture.receive(two, { ...reply, term: 4, index: 1 });
    expect(fixture.node.status()).toMatchObject({ role: "candidate", term: 5 });
  });

  it("lets its successor lead if it has handed over", () => {
    const fixture = elected();
    fixture.node.step({ kind: "transfer", to: one }, fixture.now);
    expect(fixture.sent()).toMatchObject([{ to: one, message: { kind: "timeout-now" } }]);
    fixture.receive(two, { ...reply, term: 4, index: 1 }); // it has voted for the successor
    expect(fixture.node.status()).toMatchObject({ role: "follower", term: 4 });
  });
});

it("a member that met its duplicate gives no vote until all voters have compared their logs", () => {
  const request = {
    kind: "vote-request",
    instance,
    term: 2,
    pre: false,
    forced: true,
    lastIndex: 1,
    lastTerm: 0,
  } as const;
  for (const hadDuplicate of [false, true]) {
    const fixture = new NodeFixture(me, [genesis]);
    if (hadDuplicate) fixture.node.step({ kind: "duplicate-met" }, fixture.now);
    fixture.receive(one, request);
    const granted = fixture.sent().map(({ message }) => "granted" in message && message.granted);
    expect(granted).toEqual([!hadDuplicate]);
  }
});

it("a member that has forgotten a voter minds what that one has", () => {
  const hello = { kind: "hello", memberKind: "data", founded: true, answer: true } as const;
  const rest = { isVolatile: false, founders: 3, founderNames: "", founder: 0, isLed: false };
  const flags = { mayBootstrap: false, isCopy: false, isReplaced: false, lastTerm: 0 };
  const request = { kind: "vote-request", pre: false, forced: true, lastTerm: 0 } as const;
  for (const voting of [true, false]) {
    const fixture = new NodeFixture(me, [genesis]);
    fixture.node.step({ kind: "duplicate-met" }, fixture.now);
    for (const from of [...members, memberId("later", "1")]) {
      const isLater = !members.includes(from);
      const said = { instance, term: 1, lastIndex: isLater ? 7 : 1, voting: !isLater || voting };
      if (from !== me) fixture.receive(from, { ...hello, ...rest, ...flags, ...said });
    }
    fixture.receive(one, { ...request, instance, term: 2, lastIndex: 5 });
    const granted = fixture.sent().map(({ message }) => "granted" in message && message.granted);
    expect(granted).toEqual([!voting]);
  }
});

it("a member has the longest log once all in sight have said how much they have, also if that is nothing", () => {
  const fixture = new NodeFixture(me, logOf(1, 1));
  const hello = { kind: "hello", memberKind: "data", answer: true, isVolatile: false } as const;
  const rest = { founders: 3, founderNames: "", founder: 0, isLed: false, mayBootstrap: false };
  const flags = { voting: true, isCopy: false, isReplaced: false, lastTerm: 0 };
  for (const other of members.filter((id) => id !== me)) {
    expect(fixture.node.hasLongestLog).toBe(false);
    const founded = other !== three;
    const said = { founded, instance: founded ? instance : noInstance, lastIndex: founded ? 1 : 0 };
    fixture.receive(other, { ...hello, ...rest, ...flags, ...said, term: 1 });
  }
  expect(fixture.node.hasLongestLog).toBe(true);
});

it("a member does not have the longest log beside a longer one of a member that it does not know yet", () => {
  const fixture = new NodeFixture(me, logOf(1, 1));
  for (const other of members) if (other !== me) fixture.bond(other, false);
  expect(fixture.node.hasLongestLog).toBe(true);
  const newcomer = memberId("newcomer", "1");
  fixture.bond(newcomer, true);
  const hello = { kind: "hello", memberKind: "data", answer: true, isVolatile: false } as const;
  const rest = { founders: 3, founderNames: "", founder: 0, isLed: false, mayBootstrap: false };
  const flags = { founded: true, voting: false, isCopy: false, isReplaced: false };
  const end = { instance, term: 1, lastTerm: 1, lastIndex: 3 };
  fixture.receive(newcomer, { ...hello, ...rest, ...flags, ...end });
  expect(fixture.node.hasLongestLog).toBe(false);
});

it("a member that was restored to the time before its group is not trusted because it hears a leader", () => {
  const blank = { instance: noInstance, term: 0, commit: 0 };
  const fixture = new NodeFixture(me, [], {}, blank);
  const position = { prevIndex: 5, prevTerm: 1, commit: 5, answered: true, entries: [] };
  fixture.receive(one, { kind: "append", instance, term: 2, ...position });
  fixture.sent();
  expect(fixture.node.status()).toMatchObject({
    instance,
    obstacle: expect.stringMatching("copied"),
  });
});

it("a member whose data may be older is trusted again once it has an entry of the leader that it chose, not before", () => {
  const ends = new Map([...members.map((id) => [id, 1] as const), [one, 5], [two, 3]]);
  const hello = { kind: "hello", memberKind: "data", founded: true, answer: true } as const;
  const rest = { isVolatile: false, founders: 3, founderNames: "", founder: 0, isLed: false };
  const flags = { mayBootstrap: false, voting: true, isCopy: false, isReplaced: false };
  const entry = { kind: "noop", data: noData, configuration: undefined } as const;
  for (const hasEntry of [false, true]) {
    const fixture = new NodeFixture(me, [genesis]);
    const isGranted = (from: MemberId, term: number): boolean => {
      const lastIndex = ends.get(from) ?? 0;
      const vote = { kind: "vote-request", pre: false, forced: true, lastTerm: 0 } as const;
      fixture.receive(from, { ...vote, instance, term, lastIndex });
      return fixture.sent().some(({ message }) => "granted" in message && message.granted);
    };
    fixture.node.step({ kind: "duplicate-met" }, fixture.now);
    for (const [from, lastIndex] of ends) {
      const said = { ...hello, ...rest, ...flags, instance, term: 1, lastTerm: 0, lastIndex };
      if (from !== me) fixture.receive(from, said);
    }
    expect(isGranted(one, 2)).toBe(true);
    const entries = hasEntry ? [2, 3, 4, 5, 6] : [];
    fixture.receive(one, {
      kind: "append",
      instance,
      term: 2,
      prevIndex: hasEntry ? 1 : 5,
      prevTerm: 0,
      commit: 1,
      answered: true,
      entries: entries.map((index) => ({ ...entry, index, term: index === 6 ? 2 : 0 })),
    });
    fixture.sent();
    expect(fixture.node.status().obstacle === undefined).toBe(hasEntry);
    if (hasEntry) {
      fixture.node.step({ kind: "duplicate-met" }, fixture.now);
      const next = [{ ...entry, index: 7, term: 2 }];
      const position = { prevIndex: 6, prevTerm: 2, commit: 1, answered: true, entries: next };
      fixture.receive(one, { kind: "append", instance, term: 2, ...position });
      expect(fixture.sent()).toEqual([]); // the other node may have confirmed more since, in the same term
      expect(fixture.node.status().obstacle).toBeDefined();
    }
    expect(isGranted(two, 3)).toBe(false); // a longer log is known, or its own is longer
  }
});
