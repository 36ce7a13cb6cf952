import { type Signal, useSignal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { parseNumber } from "../../parts/typed-number.ts";
import { type Polled, usePoll, useRead } from "../../parts/use-read.ts";
import { type InputOf, type OutputOf, read } from "../../shell/server.ts";

type Entry = OutputOf<"collection.entry">["entry"];

/** The types that a key can have. */
export type KeyType = OutputOf<"collection.keyTypes">[number];

/** The server is asked about an edit once nothing has been typed for this many milliseconds. */
const typingPauseMs = 200;

/** False for the kinds that hold a single value. */
export function hasKeys(kind: string): boolean {
  return kind !== "cell" && kind !== "once";
}

/** The fields of the entry editor, the edit that they make, and what the server says that this edit would change. */
export interface EntryForm {
  readonly fields: Readonly<Record<"key" | "value" | "priority" | "ttl", Signal<string>>> & {
    readonly chosenType: Signal<KeyType | undefined>;
    readonly dropsExpiry: Signal<boolean>;
  };
  readonly keyType: KeyType | undefined;
  readonly isEditing: Signal<boolean>;
  readonly isOtherKey: boolean;
  readonly isOutdated: boolean;
  /** The entry that saving replaces, as the user has seen it. */
  readonly replaced: Entry;
  /** The time of expiry that saving keeps. It is that of the entry as it is now, not as it was seen. */
  readonly expiresAt: number | undefined;
  readonly edit: InputOf<"collection.set">;
  /** Why the form cannot be saved, as far as the page can tell without the server. */
  readonly problem: string | undefined;
  readonly preview: Polled<OutputOf<"collection.preview">> | undefined;
  readonly stopEditing: () => void;
  readonly rebase: () => void;
}

/** Keeps the form for the chosen entry of a collection. */
export function useEntryForm(
  name: string,
  kind: string,
  chosenKey: string | undefined,
  entry: Entry,
): EntryForm {
  const [key, value, priority, ttl] = [useSignal(""), useSignal(""), useSignal(""), useSignal("")];
  const chosenType = useSignal<KeyType | undefined>(undefined);
  const dropsExpiry = useSignal(false);
  const isEditing = useSignal(false);
  /** The entry that the form was filled from. The server refuses a save if its revision has changed. */
  const base = useSignal<Entry>(undefined);
  const stopEditing = (): void => {
    isEditing.value = false;
  };
  const rebase = (): void => {
    base.value = entry;
  };

  useLayoutEffect(stopEditing, [name, chosenKey]);
  // The form follows the entry until something is typed.
  useLayoutEffect(() => {
    if (isEditing.value) return;
    rebase();
    key.value = entry?.key ?? chosenKey ?? "";
    chosenType.value = entry?.keyType;
    value.value = entry?.text ?? "";
    priority.value = String(entry?.priority ?? "");
    ttl.value = "";
    dropsExpiry.value = false;
  }, [name, chosenKey, entry?.revision, isEditing.value]);

  const hasKeyType = hasKeys(kind) && kind !== "list";
  const types = useRead("collection.keyTypes", { name }, { isOn: hasKeyType, everyMs: 30_000 });
  const keyType = chosenType.value ?? types.value?.[0] ?? "string";
  const isOtherKey =
    key.value !== (base.value?.key ?? chosenKey ?? "") ||
    (hasKeyType && keyType !== (base.value?.keyType ?? keyType));
  const replaced = isOtherKey ? undefined : base.value;

  const hasTtl = ttl.value.trim() !== "" && !dropsExpiry.value;
  const ttlMs = hasTtl ? Math.round((parseNumber(ttl.value) ?? 0) * 1_000) : undefined;
  const edit: InputOf<"collection.set"> = {
    name,
    key: key.value || undefined,
    keyType,
    revision: replaced?.revision,
    value: kind === "set" ? undefined : value.value,
    priority: kind === "priority-queue" ? priority.value : undefined,
    ttlMs: dropsExpiry.value ? null : ttlMs,
  };

  let problem: string | undefined;
  if (hasKeyType && key.value === "") problem = "Choose an entry, or type its key.";
  else if (replaced?.whyNotEditable !== undefined) problem = "This value cannot be edited here.";
  else if (!isEditing.value) problem = "Change a field first.";
  else if (ttlMs !== undefined && ttlMs < 1) problem = "The TTL must be a number above 0.";
  const preview = usePoll(
    JSON.stringify([edit, entry?.revision]),
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, typingPauseMs));
      return read("collection.preview", edit, signal);
    },
    { isOn: problem === undefined, everyMs: 10_000 },
  );

  return {
    fields: { key, chosenType, value, priority, ttl, dropsExpiry },
    keyType: hasKeyType ? keyType : undefined,
    isEditing,
    isOtherKey,
    isOutdated: isEditing.value && !isOtherKey && entry?.revision !== base.value?.revision,
    replaced,
    expiresAt: replaced && entry?.expiresAt,
    edit,
    problem,
    preview: problem === undefined ? preview : undefined,
    stopEditing,
    rebase,
  };
}
