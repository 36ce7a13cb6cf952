import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { Field } from "../../parts/field.tsx";
import { Link } from "../../parts/peer.tsx";
import { useRead } from "../../parts/use-read.ts";
import { ValueText } from "../../parts/value-text.tsx";
import { clock } from "../../shell/app.ts";
import { route } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { DataStatus } from "./states.tsx";

/** A collection as the server describes it. */
export type Collection = NonNullable<OutputOf<"collection.describe">["collection"]>;

/** False for the kinds that hold a single value. */
export function hasKeys(kind: string): boolean {
  return kind !== "cell" && kind !== "once";
}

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
  const [key, value, priority, ttl] = [useSignal(""), useSignal(""), useSignal(""), useSignal("")];
  const card = useRef<HTMLElement>(null);

  const isEditing = useSignal(false);
  /** The entry that the form was filled from. The server refuses a save if its revision has changed. */
  const base = useSignal<{ key: string; revision: string | undefined }>({
    key: "",
    revision: undefined,
  });
  const stopEditing = (): void => {
    isEditing.value = false;
  };
  const rebase = (): void => {
    base.value = { key: entry?.key ?? chosenKey ?? "", revision: entry?.revision };
  };

  useLayoutEffect(stopEditing, [name, chosenKey]);
  // The form follows the entry until something is typed.
  useLayoutEffect(() => {
    if (isEditing.value) return;
    rebase();
    key.value = base.value.key;
    value.value = entry?.json ?? "";
    priority.value = String(entry?.priority ?? "");
    ttl.value =
      entry?.expiresAt === undefined
        ? ""
        : String(Math.max(1, Math.ceil((entry.expiresAt - clock.value) / 1_000)));
  }, [name, chosenKey, entry?.revision, isEditing.value]);
  useEffect(() => {
    if (entry && chosenKey !== undefined) card.current?.scrollIntoView({ block: "nearest" });
  }, [chosenKey, entry === undefined]);

  const isOtherKey = key.value !== base.value.key;
  const isOutdated = isEditing.value && !isOtherKey && entry?.revision !== base.value.revision;
  const edit = {
    name,
    key: key.value || undefined,
    revision: isOtherKey ? undefined : base.value.revision,
    value: kind === "set" ? undefined : value.value,
    priority: priority.value === "" ? undefined : Number(priority.value),
    ttlMs: ttl.value === "" ? undefined : Math.round(Number(ttl.value) * 1_000),
  };
  const lacksKey = hasKeys(kind) && key.value === "";
  const whyNoKey = lacksKey ? "Choose an entry, or type its key." : undefined;
  const what = hasKeys(kind) ? `the entry ${sanitize(key.value, 60)}` : "the value";
  const newValue = sanitize(value.value, 120);
  let effect = `This replaces ${what} with ${newValue}.`;
  if (kind === "set") effect = `This adds ${what}.`;
  else if (kind === "list" && lacksKey) effect = `This appends ${newValue} to the list.`;
  else if (edit.revision === undefined) effect = `This creates ${what} as ${newValue}.`;
  const expiry = ttl.value === "" ? "never expire" : `expire in ${sanitize(ttl.value, 20)} seconds`;
  return (
    <>
      <section
        ref={card}
        class="card stack"
        aria-labelledby="edit"
        onInput={() => {
          isEditing.value = true;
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
            <button type="button" onClick={stopEditing}>
              Discard my edit
            </button>
            <button type="button" onClick={rebase}>
              Keep my edit
            </button>
          </div>
        )}
        <ActionButton
          label="Save the entry"
          question={`${effect} It will ${expiry}, and it is not checked against a schema.`}
          disabledBecause={whyReadOnly.value ?? (kind === "list" ? undefined : whyNoKey)}
          run={async () => {
            const { isChanged } = await change("collection.set", edit);
            if (!isChanged) return "Nothing has changed.";
            stopEditing();
            return "Saved.";
          }}
        >
          {hasKeys(kind) && <Field label={kind === "list" ? "Index" : "Key"} text={key} />}
          {kind !== "set" && <Field label="Value as JSON" text={value} class="json" />}
          {kind === "priority-queue" && <Field label="Priority" text={priority} />}
          <Field label="TTL in seconds" text={ttl} />
        </ActionButton>
        {isOtherKey && !lacksKey && (
          <p class="hint">
            To change or delete an entry that exists,{" "}
            <Link
              screen="data"
              to={{ ...route.value, screenState: { ...route.value.screenState, key: key.value } }}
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
          discards={lacksKey ? "the entry that you choose above" : what}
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
