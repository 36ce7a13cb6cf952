import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { createMachine, First, versionOf } from "../../../test/machines/numbered.ts";
import type { GroupMember, GroupStatus } from "../../groups.ts";
import type { MemberId } from "../../raft/membership.ts";
import { MachineUpgrade } from "./machine-upgrade.ts";

const me = "a" as MemberId;

/** The status of the leader `a`, with bonds to some of the members `b` and `c`. */
function leaderWith(...bonds: readonly string[]): GroupStatus {
  const members = ["a", "b", "c"].map((id) => {
    const member = { id, kind: "data", voting: true, bonded: id === "a" || bonds.includes(id) };
    return member as unknown as GroupMember;
  });
  const status = { online: true, role: "leader", term: 1, bonds: bonds as PeerId[], members };
  return status as unknown as GroupStatus;
}

it("a switch is not tried again after the state could not be migrated", () => {
  const broken = () => {
    throw new Error("meant");
  };
  const { machine, switchTo } = createMachine(versionOf(2, First, broken));
  const upgrade = new MachineUpgrade();
  const status = leaderWith("b", "c");
  expect(upgrade.next(machine, me, status)?.kind).toBe("knows");
  upgrade.ended(true);
  for (const id of ["a", "b", "c"]) machine.known.set(id, { version: 2, term: 1 });
  expect(upgrade.next(machine, me, status)).toMatchObject({ kind: "switch", version: 2 });
  expect(switchTo(2)).toThrow("meant");
  upgrade.ended(true);
  expect(upgrade.next(machine, me, status)).toBeUndefined();
  expect(machine.query({ name: "version" })).toBe(1);
});

it("a leader forgets the version of a member that was away while a command was pending", () => {
  const { machine } = createMachine(versionOf(2, First));
  const upgrade = new MachineUpgrade();
  upgrade.next(machine, me, leaderWith("b", "c"));
  for (const id of ["a", "b", "c"]) machine.known.set(id, { version: 2, term: 1 });
  upgrade.next(machine, me, leaderWith("b"));
  upgrade.next(machine, me, leaderWith("b", "c")); // perhaps with the earlier release
  upgrade.ended(true);
  expect(upgrade.next(machine, me, leaderWith("b", "c"))?.kind).toBe("knows");
  upgrade.ended(true);
  expect(upgrade.next(machine, me, leaderWith("b", "c"))).toBeUndefined();
  machine.known.set("c", { version: 2, term: 1 });
  expect(upgrade.next(machine, me, leaderWith("b", "c"))?.kind).toBe("switch");
});
