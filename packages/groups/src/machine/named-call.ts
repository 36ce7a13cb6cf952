import { type Codec, fail, MosaikError, ok } from "@mosaik/primitives";
import {
  allocateBytes,
  type ByteReader,
  decodeTotal,
  encodeUtf8,
} from "@mosaik/primitives/internal";
import type { MachineVersion, RawDefinition } from "./machine-definition.ts";

/** A command or a query, as a member passes it to its machine. */
export interface NamedCall {
  readonly name: string;
  readonly input: unknown;
}

/** The longest name of a machine, a command or a query, in characters. */
export const maxNameLength = 128;

/** The bytes before the name of an encoded command. */
const headerBytes = 3;

/**
 * Puts the name of a command before its encoded input, so that the application's codec sees only inputs.
 *
 *     has an input 1 | length of the name 2 | name in UTF-8 | input
 */
export function encodeCall(name: Uint8Array, input: Uint8Array | undefined): Uint8Array {
  const bytes = allocateBytes(headerBytes + name.length + (input?.length ?? 0));
  bytes[0] = Number(input !== undefined);
  bytes[1] = name.length >>> 8;
  bytes[2] = name.length;
  bytes.set(name, headerBytes);
  if (input !== undefined) bytes.set(input, headerBytes + name.length);
  return bytes;
}

/** The codec of commands whose inputs have the given codec. */
export function callCodec(inputs: Codec): Codec<NamedCall> {
  return {
    id: inputs.id,
    encode: ({ name, input }) =>
      encodeCall(encodeUtf8(name), input === undefined ? undefined : inputs.encode(input)),
    decode: (bytes) => {
      const call = decodeTotal(bytes, splitCall);
      if (call === undefined)
        return fail(new MosaikError("INVALID_VALUE", "the command has no name"));
      const input = call.hasInput ? inputs.decode(call.input) : ok(undefined);
      return input.ok ? ok({ name: call.name, input: input.value }) : input;
    },
  };
}

function splitCall(reader: ByteReader): { hasInput: boolean; name: string; input: Uint8Array } {
  // `reader.text` remembers one text, which should stay the session of the frame around this command.
  return {
    hasInput: reader.u8() === 1,
    name: reader.utf8(reader.count(reader.u16(), 3 * maxNameLength, 1)),
    input: reader.raw(reader.left),
  };
}

/**
 * Checks that a command or query exists, both in this release and in the version that is in force.
 *
 * @param inForce - Default: the latest version.
 * @throws `TypeError` if the latest version lacks the name, or `INCOMPATIBLE` if only the version in force lacks it.
 */
export function checkName(
  { name: machine, versions }: Pick<RawDefinition, "name" | "versions">,
  kind: keyof MachineVersion["names"],
  name: string,
  inForce?: number,
): void {
  const known = versions.at(-1)?.names[kind] ?? [];
  if (!known.includes(name)) {
    const wrong =
      typeof name === "string"
        ? `the machine "${machine}" has no ${kind} "${name}"`
        : `a ${kind} of the machine "${machine}" needs its name before its input`;
    throw new TypeError(`${wrong}: it has ${known.map((one) => `"${one}"`).join(", ") || "none"}`);
  }
  const rules = versions.find(({ version }) => version === inForce);
  if (rules === undefined || rules.names[kind].includes(name)) return;
  throw new MosaikError(
    "INCOMPATIBLE",
    `version ${inForce} of the machine "${machine}" is in force, and has no ${kind} "${name}". Nothing was changed: try again when all members have the new release`,
    { detail: "rollout", data: { name, version: inForce } },
  );
}
