import { expect, it } from "vitest";
import { createMachine, First, versionOf } from "../../test/machines/numbered.ts";
import { defineCustomMachine } from "./define-machine.ts";
import { UnknownVersion, VersionCommand } from "./machine-versions.ts";
import { Rejection } from "./state-machine.ts";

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

it.runIf("Buffer" in globalThis)(
  "a migration keeps the state of a machine that reuses one Buffer for its chunks",
  () => {
    const restored: Uint8Array[] = [];
    const create = () => ({
      *snapshot() {
        const buffer = Buffer.alloc(1);
        for (const byte of [1, 2, 3]) yield buffer.fill(byte);
      },
      restore: (chunk: Uint8Array) => void restored.push(chunk),
    });
    const previous = defineCustomMachine("bytes", { create, apply: {} });
    const { switchTo } = createMachine(
      defineCustomMachine("bytes", { version: 2, previous, create, apply: {} }),
    );
    expect(switchTo(2)).toThrow(Rejection);
    expect(restored.map(([byte]) => byte)).toEqual([1, 2, 3]);
  },
);
