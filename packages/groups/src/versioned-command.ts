// The sender of a command cannot know whether the group will switch versions before it applies that command. A machine
// with several versions therefore sends the output of each version's schema, and `apply` gets the one of its own
// version. A machine with one version sends the bare command, which counts as one for the first version.
//
//     mark 8 | start version 2 | for each version: version 2 | is like the one before 1 | [length 4 | bytes]

import { isMosaikError, MosaikError } from "@mosaik/primitives";
import {
  ByteWriter,
  decodeTotal,
  encodeOutput,
  equalBytes,
  invariant,
} from "@mosaik/primitives/internal";
import type { MachineDefinition, MachineVersion } from "./machine-definition.ts";

/** No codec of structured values produces this prefix. */
const mark = Uint8Array.of(0xc1, 0x6d, 0x6f, 0x73, 0x61, 0x69, 0x6b, 0x63);

/** A command as each version that accepts it has validated it. */
interface VersionedCommand {
  /** The version with which the group begins, if this is its first command. */
  readonly startVersion: number;
  readonly encodings: ReadonlyMap<number, Uint8Array>;
}

/** What the sender of a command knows about the version that will apply it. */
export interface ExpectedVersions {
  /** The oldest version that may still apply it. */
  readonly oldest: number;
  /** The version that would apply it now. */
  readonly present: number;
}

/** Validates and encodes a command. @throws `INVALID_VALUE` if the present version does not accept all of it. */
export function encodeCommand(
  definition: Pick<MachineDefinition, "name" | "command" | "versions">,
  command: unknown,
  { oldest, present }: ExpectedVersions,
): Uint8Array {
  const { versions, name } = definition;
  const { codec } = definition.command;
  const decoded = (bytes: Uint8Array): unknown => Reflect.get(codec.decode(bytes), "value");
  let writer: ByteWriter | undefined;
  let newer: Uint8Array | undefined;
  for (const rules of versions.toReversed()) {
    if (rules.version < oldest) break;
    try {
      const bytes = encodeOutput(rules.schema, codec, command);
      if (versions.length === 1) return bytes;
      const isRepeated = newer !== undefined && equalBytes(bytes, newer);
      const path = newer && !isRepeated && droppedField(command, decoded(newer), decoded(bytes));
      if (path) throw new MosaikError("INVALID_VALUE", `it would ignore command${path}`);
      writer ??= new ByteWriter().raw(mark).u16(present);
      writer.u16(rules.version).u8(Number(isRepeated));
      if (!isRepeated) writer.bytes(bytes);
      newer = bytes;
    } catch (cause) {
      if (rules.version !== present) continue;
      throw invalidCommand(name, rules === versions.at(-1) ? undefined : rules, command, cause);
    }
  }
  invariant(writer !== undefined, "the present version is one of the definition");
  return writer.finish();
}

/** Returns `undefined` for a bare command. */
export function decodeVersionedCommand(bytes: Uint8Array): VersionedCommand | undefined {
  if (bytes[0] !== mark[0]) return undefined;
  return decodeTotal(bytes, (reader) => {
    if (!reader.skipIf(mark)) return undefined;
    const startVersion = reader.u16();
    const encodings = new Map<number, Uint8Array>();
    for (let last: Uint8Array | undefined; reader.left > 0; ) {
      const version = reader.u16();
      last = reader.u8() === 0 ? reader.bytes() : (last ?? reader.refuse());
      encodings.set(version, last);
    }
    return { startVersion, encodings };
  });
}

/** The path of a field that the caller has given and a newer schema keeps, but an older schema strips. */
function droppedField(given: unknown, newer: unknown, older: unknown): string | undefined {
  const [newerFields, olderFields] = [fieldsOf(newer), fieldsOf(older)];
  if (newerFields === undefined || olderFields === undefined) return undefined;
  for (const [key, value] of fieldsOf(given) ?? []) {
    if (value === undefined || !newerFields.has(key)) continue;
    const rest = olderFields.has(key)
      ? droppedField(value, newerFields.get(key), olderFields.get(key))
      : "";
    if (rest !== undefined) return `.${String(key)}${rest}`;
  }
  return undefined;
}

function fieldsOf(value: unknown): ReadonlyMap<unknown, unknown> | undefined {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return undefined;
  if (value instanceof Map) return value;
  return new Map(Object.entries(value instanceof Set ? [...value] : value));
}

function invalidCommand(
  name: string,
  earlier: MachineVersion | undefined,
  command: unknown,
  cause: unknown,
): MosaikError {
  const which = earlier
    ? `version ${earlier.version} of '${name}', which applies until all members have the new release`
    : `'${name}'`;
  const why = isMosaikError(cause) ? `: ${cause.message}` : "";
  const message = `the command does not match the schema or codec of ${which}${why}`;
  return new MosaikError("INVALID_VALUE", message, { cause, data: { command } });
}
