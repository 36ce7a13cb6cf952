import { describe, expect, it } from "vitest";
import { memberId } from "../../src/raft/membership.ts";
import type { Committed } from "../../src/raft/messages.ts";
import { RaftNode } from "../../src/raft/node.ts";
import { genesis, header, instance, leader, limits, logOf, one } from "./node-fixture.ts";

const report: Committed = {
  ...header,
  kind: "committed",
  leader,
  silentMs: 0,
  observers: 1,
  commit: 2,
  prevIndex: 1,
  prevTerm: 0,
  entries: [],
  answered: false,
};

describe("an observer", () => {
  it.each([2, 3])(
    "takes overtaken entries, but not the leader that they name (report at commit %i)",
    (commit) => {
      const node = new RaftNode({
        id: memberId("observer", "1"),
        kind: "observer",
        limits,
        random: { next: () => 0.5, bytes: (count) => new Uint8Array(count) },
        stored: {
          hard: { ...header, vote: undefined, commit: 1 },
          snapshot: undefined,
          entries: [genesis],
        },
        isCopy: false,
        freshInstance: instance,
        nowMs: 0,
      });
      const receive = (message: Committed) =>
        node.step({ kind: "received", from: one, message }, 0);
      node.step({ kind: "bond", member: one, memberKind: "data", up: true }, 0);
      receive(report);
      expect(node.leader).toBe(leader);
      receive({ ...report, commit, leader: undefined });
      receive({ ...report, entries: logOf(1, 1).slice(1) });
      expect(node.take().apply.at(-1)?.index).toBe(2);
      expect(node.leader).toBeUndefined();
    },
  );
});
