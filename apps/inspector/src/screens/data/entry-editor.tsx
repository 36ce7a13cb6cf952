import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { Field } from "../../parts/field.tsx";
import { formatDateTime } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { useRead } from "../../parts/use-read.ts";
import { ValueText } from "../../parts/value-text.tsx";
import { route } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import "../../styles/entry-editor.css";
import { EntryChanges } from "./entry-changes.tsx";
import { type EntryForm, hasKeys, type KeyType, useEntryForm } from "./entry-form.ts";
import { DataStatus } from "./states.tsx";

/** A collection as the server describes it. */
export type Collection = NonNullable<OutputOf<"collection.describe">["collection"]>;

const keyTypes: readonly KeyType[] = ["string", "number", "bigint", "boolean", "tuple"];

/**
 * The whole value of the chosen entry, and a form that sets or deletes an entry. The form has only the fields that the
 * kind of the collection has. `children` are further dangerous actions.
 */
export function EntryEditor(props: {
  readonly collection: Collection;
  readonly children: ComponentChildren;
}) {
  const { name, kind } = props.collection;
  const chosenKey = route.value.screenState["key"];
  const isChosen = chosenKey !== undefined || !hasKeys(kind);
  const chosen = useRead("collection.entry", { name, key: chosenKey }, { isOn: isChosen });
  const entry = chosen.value?.entry;
  const form = useEntryForm(name, kind, chosenKey, entry);
  const { isEditing, isOtherKey, isOutdated, stopEditing, rebase } = form;
  const preview = form.preview?.value;
  const card = useRef<HTMLElement>(null);
  /** The result of a save stays until the next keystroke, or until a conflict is resolved. */
  const keystrokes = useSignal(0);
  const resolveBy = (choice: () => void) => (): void => {
    choice();
    keystrokes.value += 1;
  };
  useEffect(() => {
    if (entry && chosenKey !== undefined) card.current?.scrollIntoView({ block: "nearest" });
  }, [chosenKey, entry === undefined]);

  return (
    <>
      <section
        ref={card}
        class="card stack"
        aria-labelledby="edit"
        onInput={() => {
          isEditing.value = true;
          keystrokes.value += 1;
        }}
      >
        <h2 id="edit">
          {chosenKey === undefined ? "Edit" : `The entry ${sanitize(chosenKey, 60)}`}
        </h2>
        {isChosen && <DataStatus of={chosen} />}
        {chosen.value && !entry && <p class="hint">There is no such entry.</p>}
        {entry?.value && <ValueText value={entry.value} name="value" />}
        {isOutdated && (
          <div class="notice act" role="alert">
            <span>
              This entry has changed since you began to edit it. Check it above, and choose before
              you save.
            </span>
            <button type="button" onClick={resolveBy(stopEditing)}>
              Discard my edit
            </button>
            <button type="button" onClick={resolveBy(rebase)}>
              Keep my edit
            </button>
          </div>
        )}
        {form.replaced?.whyNotEditable !== undefined && (
          <p class="notice warning">
            This value cannot be edited here: {sanitize(form.replaced.whyNotEditable, 600)}.
          </p>
        )}
        <ActionButton
          label="Save the entry"
          subject={String(keystrokes.value)}
          question={questionOf(kind, form)}
          details={preview && <EntryChanges preview={preview} />}
          disabledBecause={whyReadOnly.value ?? whyNotSaved(form)}
          run={async () => {
            const { isChanged } = await change("collection.set", form.edit);
            if (!isChanged) return "Nothing has changed.";
            stopEditing();
            // The form goes back to the chosen entry, which a copy has not changed.
            if (!isOtherKey || entry === undefined) return "Saved.";
            return `Saved as a new entry${preview?.key === undefined ? "" : `, ${preview.key}`}. This entry is unchanged.`;
          }}
        >
          <Fields kind={kind} form={form} />
        </ActionButton>
        {form.expiresAt !== undefined && (
          <p class="hint">
            It expires at {formatDateTime(form.expiresAt)}. Leave the TTL empty to keep that time.
          </p>
        )}
        {preview?.isTaken && preview.key !== undefined && (
          <p class="hint">
            To change or delete an entry that exists,{" "}
            <Link
              screen="data"
              to={{ ...route.value, screenState: { ...route.value.screenState, key: preview.key } }}
            >
              open it first
            </Link>
            .
          </p>
        )}
      </section>
      <DangerZone>
        <ActionButton
          label="Delete the entry"
          discards={hasKeys(kind) ? `the entry ${sanitize(entry?.key ?? "", 60)}` : "the value"}
          disabledBecause={
            whyReadOnly.value ?? (entry && !isOtherKey ? undefined : "Choose an entry.")
          }
          run={async () => {
            await change("collection.delete", { name, key: chosenKey, revision: entry?.revision });
            stopEditing();
            return "Deleted.";
          }}
        />
        {props.children}
      </DangerZone>
    </>
  );
}

function Fields({ kind, form }: { readonly kind: string; readonly form: EntryForm }) {
  const { key, chosenType, value, priority, ttl, dropsExpiry } = form.fields;
  return (
    <>
      {hasKeys(kind) && <Field label={kind === "list" ? "Index" : "Key"} text={key} />}
      {form.keyType !== undefined && (
        <label>
          Type of the key{" "}
          <select
            value={form.keyType}
            onInput={(event) => {
              chosenType.value = keyTypes[event.currentTarget.selectedIndex];
            }}
          >
            {keyTypes.map((type) => (
              <option key={type} value={type}>
                {type}
              </option>
            ))}
          </select>
        </label>
      )}
      {kind !== "set" && form.replaced?.whyNotEditable === undefined && (
        <div class="entry-value">
          <label for="entry-value">Value</label>
          <textarea
            id="entry-value"
            rows={Math.min(24, value.value.split("\n").length + 1)}
            spellcheck={false}
            autocapitalize="off"
            autocorrect="off"
            value={value.value}
            onInput={(event) => {
              value.value = event.currentTarget.value;
            }}
          />
          <span class="hint">
            Write JSON, or JavaScript such as 7n, new Date("2026-01-31") and new Set([1, 2]).
          </span>
        </div>
      )}
      {kind === "priority-queue" && <Field label="Priority" text={priority} />}
      {!dropsExpiry.value && <Field label="TTL in seconds" text={ttl} />}
      {(form.expiresAt !== undefined || dropsExpiry.value) && (
        <label>
          <input
            type="checkbox"
            checked={dropsExpiry.value}
            onInput={(event) => {
              dropsExpiry.value = event.currentTarget.checked;
            }}
          />{" "}
          Never expire
        </label>
      )}
    </>
  );
}

function whyNotSaved({
  problem,
  preview,
  replaced,
  edit,
  isOutdated,
}: EntryForm): string | undefined {
  if (problem !== undefined) return problem;
  const refusal = preview?.error?.message;
  if (refusal !== undefined)
    return sanitize(`${refusal.charAt(0).toUpperCase()}${refusal.slice(1)}.`, 600);
  if (preview?.value === undefined) return "Checking the edit …";
  const { isTaken, differences } = preview.value;
  if (isTaken) return "This entry already exists.";
  const isSame = replaced && !isOutdated && differences.length === 0 && edit.ttlMs === undefined;
  return isSame ? "Nothing differs from the stored entry." : undefined;
}

function questionOf(
  kind: string,
  { preview, replaced, edit, keyType, expiresAt }: EntryForm,
): string {
  const key = preview?.value?.key;
  const what = key === undefined ? "the value" : `the entry ${sanitize(key, 200)}`;
  let effect = `This creates ${what}${keyType === undefined ? "" : `, whose key is a ${keyType}`}.`;
  if (replaced !== undefined) effect = `This changes ${what}.`;
  else if (kind === "list" && key === undefined) effect = "This appends a value to the list.";
  let expiry = "It will never expire";
  if (typeof edit.ttlMs === "number") expiry = `It will expire in ${edit.ttlMs / 1_000} seconds`;
  else if (edit.ttlMs === undefined && expiresAt !== undefined)
    expiry = `It still expires at ${formatDateTime(expiresAt)}`;
  return `${effect} ${expiry}, and it is not checked against a schema.`;
}
