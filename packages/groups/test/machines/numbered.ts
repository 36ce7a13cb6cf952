import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { expect } from "vitest";
import { defineCustomMachine } from "../../src/machine/define-machine.ts";
import type { MachineDefinition } from "../../src/machine/machine-definition.ts";
import { VersionCommand, VersionedMachine } from "../../src/machine/machine-versions.ts";

/** A version that answers with its number. */
export function versionOf(
  version: number,
  previous?: MachineDefinition,
  migrate = (chunks: Iterable<Uint8Array>) => chunks,
) {
  return defineCustomMachine("number", {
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
export const First = versionOf(1);

export function createMachine(definition: MachineDefinition) {
  const machine = new VersionedMachine(definition["~raw"].versions);
  machine.beginWith(1);
  const switchTo = (version: number) => () =>
    machine.apply(new VersionCommand("switch", version, "a"), at);
  return { machine, switchTo };
}
