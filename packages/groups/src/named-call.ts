import { type Codec, fail, MosaikError, ok } from "@mosaik/primitives";
import { decodeTotal, writeBytes } from "@mosaik/primitives/internal";
import type { MachineVersion, RawDefinition } from "./machine-definition.ts";

/** A command or a query, as a member passes it to its machine. */
export interface NamedCall {
  readonly name: string;
  readonly input: unknown;
}

/** The longest name of a machine, a command or a query, in characters. */
export const maxNameLength = 128;

/**
 * Puts the name of a command before its encoded input, so that the application's codec sees only inputs.
 *
 *     has an input 1 | length of the name 2 | name | input
 */
export function encodeCall(name: string, input: Uint8Array | undefined): Uint8Array {
  return writeBytes((writer) => {
    writer.u8(Number(input !== undefined)).text(name);
    if (input !== undefined) writer.raw(input);
  });
}

/** The codec of commands whose inputs have the given codec. */
export function callCodec(inputs: Codec): Codec<NamedCall> {
  return {
    id: inputs.id,
    encode: ({ name, input }) =>
      encodeCall(name, input === undefined ? undefined : inputs.encode(input)),
    decode: (bytes) => {
      const call = decodeTotal(bytes, (reader) => ({
        hasInput: reader.u8() === 1,
        name: reader.text(3 * maxNameLength),
        input: reader.raw(reader.left),
      }));
      if (call === undefined)
        return fail(new MosaikError("INVALID_VALUE", "the command has no name"));
      const input = call.hasInput ? inputs.decode(call.input) : ok(undefined);
      return input.ok ? ok({ name: call.name, input: input.value }) : input;
    },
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
