import { expect, it } from "vitest";
import { raftLimits } from "./limits.ts";
import { configuration, type MemberId, memberId } from "./membership.ts";
import { planChange } from "./membership-changes.ts";
import { Progress } from "./progress.ts";
import type { Core, Leader } from "./state.ts";

const now = 1_000_000;
const [a, b, c, copy] = [
  memberId("a", "1"),
  memberId("b", "1"),
  memberId("c", "1"),
  memberId("c", "2"),
] as const;

/** The voters after the next change that leader A makes, where C has come back as a new member. */
function votersWhenSilent(silentMs: ReadonlyMap<MemberId, number>): readonly MemberId[] {
  const latest = configuration(
    [a, b, c, copy].map((id) => ({ id, kind: "data", voting: id !== copy })),
  );
  const core = {
    machineLevel: 1,
    id: a,
    now,
    commit: 9,
    limits: raftLimits,
    leaving: new Map(),
    bonds: new Map([b, c, copy].map((id) => [id, "data"])),
    level: 0,
    unreachable: new Set(),
    domains: new Map(),
    membership: { latest, latestIndex: 1, isConfirmed: true },
  };
  const progress = [b, c, copy].map((id) => {
    const member = new Progress(10, 0);
    member.matched(9);
    member.heard(now - (silentMs.get(id) ?? 0), Number.POSITIVE_INFINITY);
    return [id, member] as const;
  });
  const leader = { firstIndex: 1, joins: new Map(), placement: {}, progress: new Map(progress) };
  const next = planChange(core as unknown as Core, leader as unknown as Leader) ?? latest;
  return next.members.filter(({ voting }) => voting).map(({ id }) => id);
}

it("removes the vote of a silent member whose node is back with new data", () => {
  expect(votersWhenSilent(new Map([[c, raftLimits.minElectionMs]]))).toEqual([a, b]);
});

it("changes no vote while a node runs twice, whichever of the two was heard last", () => {
  expect(votersWhenSilent(new Map([[c, 1]]))).toEqual([a, b, c]);
  expect(votersWhenSilent(new Map([[copy, 1]]))).toEqual([a, b, c]);
});
