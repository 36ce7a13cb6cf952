import type { Discovery } from "@mosaik/discovery";
import { expect, it } from "vitest";
import { departedNodesMax } from "../config.ts";
import type { GroupStatus } from "../groups.ts";
import { memberId } from "../raft/membership.ts";
import { DepartedNodes } from "./instances.ts";

it("a member remembers only the nodes that have left last", async () => {
  const hasRead = Promise.withResolvers<void>();
  const discovery = {
    catalog: { value: { peers: new Map() } },
    async *events() {
      for (let node = 0; node <= departedNodesMax; node++) {
        yield { kind: "departed", reason: "left", entry: { peer: `${node}` } };
      }
      hasRead.resolve();
    },
  } as unknown as Discovery; // no more is used
  const departed = new DepartedNodes(discovery, new AbortController().signal);
  await hasRead.promise;
  const mayStartWithout = (peer: string): boolean => {
    const members = [{ id: memberId(peer, "1"), peer, voting: true, bonded: false }];
    return departed.mayStartAgain({
      id: memberId("me", "1"),
      status: { members } as unknown as GroupStatus,
      isBonded: () => false,
      isLeaving: () => false,
      company: { nodes: 1, hasNamedFounders: true, hasLeader: false },
      founders: 1,
    });
  };
  expect([mayStartWithout("0"), mayStartWithout("1")]).toEqual([false, true]);
});
