import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { noInstance } from "../../raft/membership.ts";
import { offlineText } from "./group-problems.ts";

function withoutLeader(...answering: boolean[]): string {
  const peer = "voter" as PeerId; // only compared
  const members = answering.map((bonded) => ({ peer, voting: true, bonded }));
  return offlineText(
    {
      members,
      bonds: [],
      instance: noInstance,
      reason: undefined,
      catchUp: undefined,
    },
    "stock",
  );
}

it("a member without a leader asks for more voters only where no majority answers", () => {
  expect(withoutLeader(true, false, false)).toMatch(/1 of 3 voters answer.*start the others/);
  expect(withoutLeader(true, true, false, false)).toMatch(/2 of 4 voters answer.*start the others/);
  const withMajority = withoutLeader(true, true, false);
  expect(withMajority).toMatch(/2 of 3 voters answer.*elect none.*cannot reach this member/);
  expect(withMajority).not.toContain("start the others");
});
