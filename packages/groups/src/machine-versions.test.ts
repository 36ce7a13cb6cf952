import type { PeerId } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { defineMachine } from "./define-machine.ts";
import type { GroupMember, GroupStatus } from "./groups.ts";
import type { MachineDefinition } from "./machine-definition.ts";
import {
  MachineUpgrade,
  UnknownVersion,
  VersionCommand,
  VersionedMachine,
} from "./machine-versions.ts";
import type { MemberId } from "./raft/membership.ts";
import { Rejection } from "./state-machine.ts";

/** A version that answers with its number. */
function versionOf(
  version: number,
  previous?: MachineDefinition,
  migrate = (chunks: Iterable<Uint8Array>) => chunks,
) {
  return defineMachine("number", {
    version,
    ...(previous && { previous }),
    migrate,
    apply: {},
    query: { version: () => version },
    create: () => ({
      snapshot: () => [encodeUtf8("state")],
      restore: (chunk: Uint8Array) => expect(decodeUtf8(chunk)).toBe("state"),
    }),
  });
}

const at = { position: 1, term: 1 };
const First = versionOf(1);
const me = "a" as MemberId;

function createMachine(definition: MachineDefinition) {
  const machine = new VersionedMachine(definition["~raw"].versions);
  machine.beginWith(1);
  const switchTo = (version: number) => () =>
    machine.apply(new VersionCommand("switch", version, "a"), at);
  return { machine, switchTo };
}

/** The status of the leader `a`, with bonds to some of the members `b` and `c`. */
function leaderWith(...bonds: readonly string[]): GroupStatus {
  const members = ["a", "b", "c"].map((id) => {
    const member = { id, kind: "data", voting: true, bonded: id === "a" || bonds.includes(id) };
    return member as unknown as GroupMember;
  });
  const status = { online: true, role: "leader", term: 1, bonds: bonds as PeerId[], members };
  return status as unknown as GroupStatus;
}

it("a command that only begins like one about versions is refused, not thrown", () => {
  const { codec } = First["~raw"].command;
  const bytes = codec.encode(new VersionCommand("knows", 2, "a"));
  expect(codec.decode(bytes).ok).toBe(true);
  expect(codec.decode(bytes.subarray(0, -1)).ok).toBe(false);
});

it("a member that skipped a version stops, and does not apply the rules of another one", () => {
  const { machine, switchTo } = createMachine(versionOf(3, First));
  expect(switchTo(2)).toThrow(UnknownVersion);
  expect(machine.query({ name: "version" })).toBe(1);
  expect(switchTo(3)).toThrow(Rejection);
  expect(switchTo(2)).toThrow(Rejection); // it was late
  expect(machine.query({ name: "version" })).toBe(3);
});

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

it("a migration keeps the state of a machine that reuses one Buffer for its chunks", () => {
  const restored: Uint8Array[] = [];
  const create = () => ({
    *snapshot() {
      const buffer = Buffer.alloc(1);
      for (const byte of [1, 2, 3]) yield buffer.fill(byte);
    },
    restore: (chunk: Uint8Array) => void restored.push(chunk),
  });
  const previous = defineMachine("bytes", { create, apply: {} });
  const { switchTo } = createMachine(
    defineMachine("bytes", { version: 2, previous, create, apply: {} }),
  );
  expect(switchTo(2)).toThrow(Rejection);
  expect(restored.map(([byte]) => byte)).toEqual([1, 2, 3]);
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
