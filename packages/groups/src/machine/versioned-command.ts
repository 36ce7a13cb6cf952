// The sender of a command cannot know whether the group will switch versions before it applies that command. A machine
// with several versions therefore sends the output of each version's schema, and `apply` gets the one of its own
// version. A machine with one version sends the bare command, which counts as one for the first version.
//
//     mark 8 | start version 2 | for each version: version 2 | is like the one before 1 | [length 4 | bytes]

import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { ByteWriter, decodeTotal, equalBytes } from "@mosaik/primitives/internal";
import type { RawDefinition } from "./machine-definition.ts";

/** No codec of structured values produces this prefix. */
const mark = Uint8Array.of(0xc1, 0x6d, 0x6f, 0x73, 0x61, 0x69, 0x6b, 0x63);

/** A command as each version that accepts it has validated it. */
interface VersionedCommand {
  /** The version with which the group begins, if this is its first command. */
  readonly startVersion: number;
  readonly encodings: ReadonlyMap<number, Uint8Array>;
}

type Definition = Pick<RawDefinition, "name" | "command" | "versions">;

/** A command as it was at the call, for each version that may apply it. */
export class PreparedCommand {
  readonly #definition: Definition;
  readonly #command: unknown;
  /** The newest version first. */
  readonly #variants: {
    readonly version: number;
    readonly bytes?: Uint8Array;
    readonly refusal?: unknown;
  }[] = [];

  /** @param oldest - The oldest version that may still apply the command. */
  constructor(definition: Definition, command: unknown, oldest: number) {
    this.#definition = definition;
    this.#command = command;
    let newer: Uint8Array | undefined;
    for (const { version, encode } of definition.versions.toReversed()) {
      if (version < oldest) break;
      try {
        const bytes = encode(command);
        if (newer && !equalBytes(bytes, newer)) this.#checkNothingIsIgnored(bytes, newer);
        this.#variants.push({ version, bytes });
        newer = bytes;
      } catch (refusal) {
        this.#variants.push({ version, refusal });
      }
    }
  }

  /**
   * Encodes the command for the log.
   *
   * @param present - The version that would apply it now.
   * @param only - True to leave out the other versions, which then reject the command.
   * @throws `INVALID_VALUE` if the present version does not accept all of the command.
   */
  encode(present: number, only = false): Uint8Array {
    const own = this.#variants.find(({ version }) => version === present);
    if (own?.bytes === undefined) throw this.#invalid(present, own?.refusal);
    if (this.#definition.versions.length === 1) return own.bytes;
    const writer = new ByteWriter().raw(mark).u16(present);
    let last: Uint8Array | undefined;
    for (const { version, bytes } of only ? [own] : this.#variants) {
      if (bytes === undefined) continue;
      const isRepeated = last !== undefined && equalBytes(bytes, last);
      writer.u16(version).u8(Number(isRepeated));
      if (!isRepeated) writer.bytes(bytes);
      last = bytes;
    }
    return writer.finish();
  }

  /** An old schema strips a field that it does not know, such as a new `dryRun`, and the command then means something else. */
  #checkNothingIsIgnored(bytes: Uint8Array, newer: Uint8Array): void {
    const { codec } = this.#definition.command;
    const decoded = (from: Uint8Array): unknown => Reflect.get(codec.decode(from), "value");
    const path = droppedField(this.#command, decoded(newer), decoded(bytes));
    if (path !== undefined)
      throw new MosaikError("INVALID_VALUE", `it would ignore ${path.slice(1)}`);
  }

  #invalid(version: number, cause: unknown): MosaikError {
    const { name, versions } = this.#definition;
    const which =
      version === versions.at(-1)?.version
        ? `'${name}'`
        : `version ${version} of '${name}', which applies until all members have the new release`;
    const why = isMosaikError(cause) ? `: ${cause.message}` : "";
    const message = `the command does not match the schema or codec of ${which}${why}`;
    return new MosaikError("INVALID_VALUE", message, { cause, data: { command: this.#command } });
  }
}

/** A command that every version rejects. If it is the group's first command, it still decides the version. */
export function encodeStart(version: number): Uint8Array {
  return new ByteWriter().raw(mark).u16(version).finish();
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
