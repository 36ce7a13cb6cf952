import type { Discovery } from "@mosaik/discovery";
import { expect, it } from "vitest";
import { departedNodesMax } from "../../config.ts";
import type { GroupStatus } from "../../groups.ts";
import { type InstanceId, instanceName, memberId, successorName } from "../../raft/membership.ts";
import { DepartedNodes, decideMove } from "./instances.ts";

it("a member remembers only the nodes that have left last", async () => {
  const discovery = {
    catalog: { value: { peers: new Map() } },
    async *events() {
      for (let node = 0; node <= departedNodesMax; node++) {
        yield { kind: "departed", reason: "left", entry: { peer: `${node}` } };
      }
    },
  } as unknown as Discovery; // no more is used
  const departed = new DepartedNodes(discovery);
  await departed.follow(new AbortController().signal);
  const mayStartWithout = (peer: string): boolean => {
    const members = [{ id: memberId(peer, "1"), peer, voting: true, bonded: false }];
    return departed.mayStartAgain({
      id: memberId("me", "1"),
      status: { members } as unknown as GroupStatus,
      isBonded: () => false,
      isLeaving: () => false,
      restartCandidates: { nodes: 1, hasNamedFounders: true, hasLeader: false },
      founders: 1,
    });
  };
  expect([mayStartWithout("0"), mayStartWithout("1")]).toEqual([false, true]);
});

it("a member never takes its commands into a restored state, however many restores it has missed", () => {
  const id = memberId("me", "1");
  const move = (own: InstanceId, instance: InstanceId) => {
    const status = { instance: own, members: [] } as unknown as GroupStatus; // no more is used
    return decideMove(
      { kind: "instance-conflict", from: id, instance, isLed: true },
      { id, status, timeoutMs: 1, staleMs: 0, hasState: true, bringsLog: true },
    );
  };
  const first = instanceName(1, "ffffffff", true);
  const restore = (previous: InstanceId, digit: string) =>
    successorName(previous, 2, digit.repeat(8), "restored");
  const sixth = [..."123456"].reduce(restore, first);
  expect(move(first, sixth)).toBe("move-empty");
  expect(move(first, restore(sixth, "7"))).toBe("stay");
  // Instances that are known not to succeed each other still merge.
  const sibling = (digits: string) => successorName(sixth, 3, digits, "continued");
  expect(move(sibling("bbbbbbbb"), sibling("aaaaaaaa"))).toBe("move-with-commands");
  expect(move(instanceName(2, "eeeeeeee", true), sixth)).toBe("move-with-commands");
});
