import { describe, expect, it } from "vitest";
import type { RaftLimits } from "../../src/raft/limits.ts";
import type { RaftEntry } from "../../src/raft/log.ts";
import { rangeBytes } from "../../src/raft/log.ts";
import type { MemberId } from "../../src/raft/membership.ts";
import type { LogCheckpoint, Message } from "../../src/raft/messages.ts";
import {
  instance,
  leader,
  limits,
  logOf,
  me,
  NodeFixture,
  one,
  three,
  two,
} from "./node-fixture.ts";

/** A leader with one member that lags: all others have the whole log. */
function leaderOf(
  behind: MemberId,
  entries: readonly RaftEntry[],
  from: number,
  others: Partial<RaftLimits> = {},
): NodeFixture {
  const fixture = new NodeFixture(leader, entries, others);
  fixture.advance(limits.maxElectionMs);
  for (const pre of [true, false]) {
    fixture.sent();
    for (const voter of [one, two]) {
      const term = pre ? 1 : 2;
      fixture.receive(voter, { kind: "vote-reply", instance, term, pre, granted: true, ballot: 2 });
    }
  }
  const has = {
    kind: "append-reply",
    instance,
    term: 2,
    accepted: true,
    hintIndex: 0,
    hintTerm: 0,
  } as const;
  fixture.sent();
  for (const other of [one, two, three])
    fixture.receive(other, { ...has, index: fixture.node.status().lastIndex });
  fixture.sent(); // the commit index: only committed entries may be served
  fixture.receive(behind, { ...has, index: from });
  return fixture;
}

/** The messages of each step, as long as another step is due at once. */
function* steps(fixture: NodeFixture): Generator<Message[]> {
  do {
    yield fixture.sent().map(({ message }) => message);
    fixture.advance(0);
  } while (fixture.node.nextDeadlineMs <= fixture.now);
}

function checkpointFor(
  behind: MemberId,
  entries: readonly RaftEntry[],
  from = 1,
): LogCheckpoint | undefined {
  const sent = [...steps(leaderOf(behind, entries, from))].flat();
  return sent.flatMap((message) => (message.kind === "checkpoint" ? [message] : []))[0];
}

describe("the checkpoint of a leader", () => {
  it.each([10, 1_000, 10_000])("has ranges for several, with entries of %s bytes", (bytes) => {
    const log = logOf(Math.ceil(6_000_000 / (bytes + 1_000)), bytes);
    const checkpoint = checkpointFor(me, log);
    expect(checkpoint?.providers).toEqual([one, three, two]);
    expect(checkpoint?.ranges.length).toBeGreaterThanOrEqual(3);
    const lasts = checkpoint?.ranges.map(({ index }) => index) ?? [];
    for (const [at, point] of checkpoint?.ranges.entries() ?? []) {
      const entries = log.slice(lasts[at - 1] ?? 1, point.index);
      const noop = point.index > log.length ? 32 : 0;
      expect(point.bytes).toBe(rangeBytes(entries) + noop);
      expect(point.bytes).toBeLessThanOrEqual(limits.fetchBytesMax);
      expect(entries.length).toBeLessThanOrEqual(limits.fetchEntriesMax);
    }
  });

  it("is hashed one range a step, and then sent", () => {
    const fixture = leaderOf(me, logOf(4_000, 200), 1);
    const kinds = [...steps(fixture)].map((sent) => sent.map(({ kind }) => kind));
    const ranges = checkpointFor(me, logOf(4_000, 200))?.ranges.length ?? 0;
    expect(ranges).toBeGreaterThan(4);
    expect(kinds).toEqual([...Array(ranges - 1).fill([]), ["checkpoint"]]);
  });

  it("is sent in so many steps as it has ranges, however many those are", () => {
    const fixture = leaderOf(me, logOf(2 * limits.checkpointEntriesMax, 10), 1, {
      fetchEntriesMax: 16,
    });
    const sent = [...steps(fixture)];
    const checkpoint = sent.at(-1)?.[0];
    expect(checkpoint?.kind === "checkpoint" && checkpoint.ranges.length).toBe(sent.length);
    expect(sent.length).toBeGreaterThan(1_000);
  });

  it("has a range of its own for an entry larger than ranges are", () => {
    const checkpoint = checkpointFor(me, logOf(8, limits.commandBytesMax));
    expect(checkpoint?.ranges.map(({ index }) => index)).toEqual([2]);
  });

  it("has ranges that end alike for members that are not equally behind", () => {
    const whole = logOf(900, 500);
    const ends = (from: number): Set<number> => {
      const checkpoint = checkpointFor(me, whole, from);
      return new Set(checkpoint?.ranges.map(({ index }) => index).slice(0, -1));
    };
    const [all, some] = [ends(1), ends(300)];
    expect(some.size).toBeGreaterThan(1);
    for (const end of some) expect(all.has(end) || end > Math.max(...all)).toBe(true);
  });
});
