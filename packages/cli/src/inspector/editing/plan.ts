import {
  type EntryEdit,
  keyTypes,
  OpaqueValue,
  type Opened,
  parseKey,
  readEntries,
  readKeyTypes,
  readTupleKeys,
  storedCodec,
} from "@mosaik/store/internal";
import * as v from "valibot";
import { keyToSave, textToEdit, valueToSave } from "./conversion.ts";
import {
  type Comparison,
  compareKeyTypes,
  compareNewValue,
  compareValues,
  type Difference,
} from "./differences.ts";
import { readLiteral } from "./read-literal.ts";

/** The most differences that a confirmation lists. It lists every change of a type. */
const differencesMax = 50;
/** The number of entries with whose types a new value is compared. */
const neighboursMax = 20;

/** The editor's form, as it was typed. */
export interface EntryForm {
  readonly name: string;
  /** A key of the type `keyType`, or an index of a list. A cell has no key. */
  readonly key?: string | undefined;
  readonly keyType?: (typeof keyTypes)[number] | undefined;
  /** The revision of the entry that the user has seen. Without it, a change is refused if the entry exists. */
  readonly revision?: string | undefined;
  readonly value?: string | undefined;
  readonly priority?: string | undefined;
  /** Without it, the entry keeps its time of expiry. With `null`, it never expires. */
  readonly ttlMs?: number | null | undefined;
}

/** The schema of an {@link EntryForm}. */
export const entryForm: v.GenericSchema<EntryForm> = v.object({
  name: v.string(),
  key: v.optional(v.string()),
  keyType: v.optional(v.picklist(keyTypes)),
  revision: v.optional(v.string()),
  value: v.optional(v.string()),
  priority: v.optional(v.string()),
  ttlMs: v.nullish(v.number("the TTL must be a number")),
});

/** What saving a form would do. */
export interface Preview {
  /** The key as the table of entries shows it. */
  readonly key: string | undefined;
  /** True if the form is for a new entry, but its key has one. Nothing is compared then. */
  readonly isTaken: boolean;
  readonly differences: readonly Difference[];
  /** The number of further differences. */
  readonly unlisted: number;
  readonly typeChanges: readonly Difference[];
}

/** The write that a form asks for. @throws `RangeError` or `INVALID_VALUE` if a field would not be stored as it reads. */
export function editOf(opened: Opened, form: EntryForm): EntryEdit {
  const priority =
    form.priority === undefined ? undefined : readLiteral(form.priority, "the priority");
  if (priority !== undefined && typeof priority !== "number")
    throw new RangeError("the priority must be a number");
  return {
    key: keyOf(opened, form),
    parsedValue:
      form.value === undefined ? undefined : valueToSave(form.value, storedCodec(opened)),
    priority,
    ttlMs: form.ttlMs ?? undefined,
    keepTtl: form.ttlMs === undefined,
  };
}

/** Compares a form with what is stored now, and writes nothing. @throws as {@link editOf} does. */
export async function previewOf(
  opened: Opened,
  form: EntryForm,
  signal: AbortSignal,
): Promise<Preview> {
  const key = keyOf(opened, form);
  const isAppended = opened.kind === "list" && key === undefined;
  const [entry] = isAppended ? [] : (await readEntries(opened, { key, limit: 1, signal })).entries;
  if (entry !== undefined && form.revision === undefined)
    return { key, isTaken: true, differences: [], unlisted: 0, typeChanges: [] };
  if (entry !== undefined && opened.kind === "once")
    throw new RangeError("this value can be set only once; delete it first");

  const { parsedValue, priority } = editOf(opened, form);
  let found: Comparison = { differences: [], typeChanges: [] };
  if (parsedValue !== undefined && entry !== undefined) {
    const { whyNotEditable } = textToEdit(entry.value, storedCodec(opened));
    if (whyNotEditable) throw new RangeError(`the value cannot be edited: ${whyNotEditable}`);
    found = compareValues(entry.value, parsedValue);
  } else if (parsedValue !== undefined) {
    const { entries } = await readEntries(opened, { limit: neighboursMax, signal });
    const values = entries.map(({ value }) => value);
    found = compareNewValue(
      parsedValue,
      values.filter((value) => !(value instanceof OpaqueValue)),
    );
  }
  const { differences, typeChanges } = found;
  if (priority !== entry?.priority)
    differences.unshift({ path: "priority", change: `${entry?.priority ?? "none"} → ${priority}` });
  if (entry === undefined) {
    const { keyType = "string" } = form;
    const types = await readKeyTypes(opened, { signal });
    if (types.length > 0 && !types.includes(keyType))
      typeChanges.unshift({
        path: "key",
        change: `${keyType}, where the others have ${types.join(", ")}`,
      });
    else if (key !== undefined && keyType === "tuple" && types.length > 0)
      typeChanges.unshift(
        ...compareKeyTypes(parseKey(key), await readTupleKeys(opened, { signal })),
      );
  }
  const unlisted = differences.splice(differencesMax).length;
  return { key, isTaken: false, differences, unlisted, typeChanges };
}

function keyOf({ kind }: Opened, { key, keyType = "string" }: EntryForm): string | undefined {
  return key === undefined || kind === "list" ? key : keyToSave(key, keyType);
}
