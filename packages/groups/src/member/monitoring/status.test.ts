import { type GroupId, type PeerId, silentLogger } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import type { ServiceContext } from "@mosaik/transport";
import { ProblemRegistry } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { instance, logOf, me, NodeFixture, one } from "../../../test/raft/node-fixture.ts";
import { alarmsMax } from "../../config.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import { type InstanceId, instanceName, successorName } from "../../raft/membership.ts";
import { GroupProblems } from "./group-problems.ts";
import { groupsMetrics } from "./metrics.ts";
import { GroupStatusSource, reportChanges } from "./status.ts";

it("a member that continues the group is online, although it had not all that its former leader had", () => {
  const fixture = new NodeFixture(me, logOf(1, 1));
  const clock = new World({ seed: 1 }).clock();
  const source = new GroupStatusSource({
    me,
    clock,
    positionOf: () => undefined,
    snapshotProgress: () => undefined,
    machineVersion: () => 1,
    leaderContactMs: () => 0,
    isShown: () => true,
  });
  const bonds = { revision: 0, peers: [], bondsOf: () => [], versionOf: () => 0 };
  const isOnline = (): boolean => {
    fixture.sent();
    const raft = fixture.node.status();
    source.show(raft, raft.commit, bonds as unknown as PeerLinks); // the status uses no more of them
    return source.watch.value.online;
  };
  const position = { prevIndex: 2, prevTerm: 1, commit: 50, answered: true, entries: [] };
  fixture.receive(one, { kind: "append", instance, term: 1, ...position });
  expect(isOnline()).toBe(false);
  const successor = "its successor" as InstanceId;
  fixture.node.step({ kind: "continue-alone", instance: successor }, fixture.now);
  fixture.advance(0);
  expect(isOnline()).toBe(true);
  expect(source.watch.value).toMatchObject({ role: "leader", instance: successor });
});

function setUp() {
  const clock = new World({ seed: 1 }).clock();
  const source = new GroupStatusSource({
    me,
    clock,
    positionOf: () => undefined,
    snapshotProgress: () => undefined,
    machineVersion: () => 1,
    leaderContactMs: () => 0,
    isShown: () => true,
  });
  const meter = new InMemoryMeter();
  const registry = new ProblemRegistry(clock);
  const problems = () => registry.createReporter(silentLogger);
  const context = {
    clock,
    meter,
    diagnostics: { emit: () => {}, problems },
  } as unknown as ServiceContext; // no more is used
  const group = "group" as GroupId;
  const member = { id: me, overview: source.overview };
  const groupProblems = new GroupProblems(context, group, "ledger", false);
  reportChanges(context, group, member, groupProblems);
  return { source, meter, group, registry, groupProblems };
}

it("the end of an alarm is not counted as another alarm", () => {
  const { source, meter, group } = setUp();
  source.raiseAlarm("peer" as PeerId, "slow-disk", "the disk is slow");
  source.clearAlarm("slow-disk");
  const alarms = meter.snapshots.find(({ metric }) => metric === groupsMetrics.alarms);
  expect(alarms?.numbers.get(group)).toBe(1);
});

it("alarms about peers do not displace the alarm of a hung disk", () => {
  const { source } = setUp();
  source.raiseAlarm("me" as PeerId, "hung-disk", "the disk hangs");
  for (let at = 0; at < alarmsMax; at++)
    source.raiseAlarm(`${at}` as PeerId, "peer", "a bad frame");
  expect(source.watch.value.alarms).toHaveLength(alarmsMax);
  expect(source.watch.value.alarms[0]?.kind).toBe("hung-disk");
});

it("a split names the limit if a member has missed too many restores", () => {
  const { source, registry, groupProblems } = setUp();
  const first = instanceName(1, "ffffffff", false);
  let last = first;
  for (const digit of "1234567") last = successorName(last, 2, digit.repeat(8), "restored");
  source.watch.set({ ...source.watch.value, instance: first, conflicts: [last] });
  groupProblems.update(source.watch);
  expect(registry.status.value.problems[0]?.message).toContain("at most 6 restores");
});
