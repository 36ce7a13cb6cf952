import { describe, expect, test } from "vitest";
import { header, leader, logOf, me, NodeFixture } from "../../test/raft/node-fixture.ts";
import { Log, type RaftEntry } from "./log.ts";

describe("a log with evicted entries", () => {
  /** Entries 1 to 100 of 1,000 bytes each, ten in each term. */
  function filled(): Log {
    const log = new Log();
    const data = new Uint8Array(1_000 - 32);
    for (let index = 1; index <= 100; index++) {
      const term = Math.ceil(index / 10);
      log.append({ index, term, kind: "command", data, configuration: undefined });
    }
    return log;
  }

  test("keeps only the newest entries in memory, and still knows all terms and sizes", () => {
    const [log, whole] = [filled(), filled()];
    log.evict(100, 15_000);
    log.compactTo(24);
    whole.compactTo(24);
    expect([log.baseIndex, log.evictedIndex, log.memoryBytes]).toEqual([24, 85, 15_000]);
    for (let index = 0; index <= 101; index++) expect(log.termAt(index)).toBe(whole.termAt(index));
    expect(log.reachBack(0, 90, 42_500)).toBe(48);
    expect(log.reachBack(60, 90, 42_500)).toBe(60);
    expect(log.reachBack(0, 90, 1_000_000)).toBe(24);
  });

  test("evicts nothing after the given position", () => {
    const log = filled();
    log.evict(30, 0);
    expect(log.at(31)?.index).toBe(31);
  });
});

test("a follower whose state machine has a full backlog confirms entries only when it has room again", () => {
  const [genesis, ...commands] = logOf(2, 10) as [RaftEntry, ...RaftEntry[]];
  const follower = new NodeFixture(me, [genesis]);
  follower.node.step({ kind: "apply-backlog", isFull: true }, 0);
  const append = { prevIndex: 1, prevTerm: 0, entries: commands, commit: 1, answered: true };
  follower.receive(leader, { kind: "append", ...header, ...append });
  expect(follower.sent()).toEqual([]);
  follower.node.step({ kind: "apply-backlog", isFull: false }, 0);
  expect(follower.sent()).toMatchObject([{ to: leader, message: { accepted: true, index: 3 } }]);
});
