import { checkType } from "@mosaik/primitives/internal";
import { encodeKey } from "../engine/encoding/key-format.ts";
import type { Key } from "../engine/table.ts";

/** @throws `TypeError` or `RangeError` if a value cannot be a name, such as the key of a job. */
export function encodeName(what: string, name: string, lengthMax: number): Key {
  checkType(what, "a string", name, typeof name === "string");
  if (name.length > 0 && name.length <= lengthMax) return encodeKey(name);
  throw new RangeError(`${what} must have 1 to ${lengthMax} characters, got ${name.length}`);
}
