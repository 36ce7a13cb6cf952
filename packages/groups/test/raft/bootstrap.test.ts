import { seededRandom } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { raftLimits } from "../../src/raft/limits.ts";
import type { InstanceId, MemberId } from "../../src/raft/membership.ts";
import { type Outgoing, RaftNode } from "../../src/raft/node.ts";
import { one, three, two } from "./node-fixture.ts";

/** Runs three founders whose disks write at once, and returns their nodes. */
function runFounders(latencyMs: number, forMs: number): RaftNode[] {
  const nodes = new Map<MemberId, RaftNode>();
  for (const id of [one, two, three]) {
    const node = new RaftNode({
      id,
      kind: "data",
      limits: { ...raftLimits, founders: 3, bootstrapDelayMs: 500 },
      random: seededRandom(nodes.size),
      stored: undefined,
      freshInstance: `by ${id}` as InstanceId,
      nowMs: 0,
    });
    nodes.set(id, node);
  }
  for (const [id, node] of nodes) {
    for (const member of nodes.keys())
      if (member !== id) node.step({ kind: "bond", member, memberKind: "data", up: true }, 0);
  }
  const inFlight: (Outgoing & { readonly from: MemberId; readonly dueMs: number })[] = [];
  for (let now = 0; now < forMs; now += 20) {
    for (const { from, to, message, dueMs } of inFlight)
      if (dueMs === now) nodes.get(to)?.step({ kind: "received", from, message }, now);
    for (const [from, node] of nodes) {
      if (node.nextDeadlineMs <= now) node.step({ kind: "tick" }, now);
      for (;;) {
        const { sends, persist } = node.take();
        inFlight.push(...sends.map((send) => ({ ...send, from, dueMs: now + latencyMs })));
        if (!persist) break;
        node.step({ kind: "persisted", sequence: persist.sequence }, now);
      }
    }
  }
  return [...nodes.values()];
}

it("founders choose a record although only one round trip fits into the bootstrap delay", () => {
  const instances = runFounders(200, 4_000).map((node) => node.status().instance);
  expect(instances).toEqual(Array(3).fill(`by ${one}`));
});
