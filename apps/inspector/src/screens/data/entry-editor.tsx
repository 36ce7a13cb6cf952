import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { Field } from "../../parts/field.tsx";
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

  // The form is filled once for each choice, so that a later change of the entry does not replace what was typed.
  useEffect(() => {
    if (entry === undefined) return;
    const { json = "", expiresAt } = entry;
    key.value = entry.key ?? "";
    value.value = json;
    priority.value = String(entry.priority ?? "");
    ttl.value =
      expiresAt === undefined
        ? ""
        : String(Math.max(1, Math.ceil((expiresAt - clock.value) / 1_000)));
    if (chosenKey !== undefined) card.current?.scrollIntoView({ block: "nearest" });
  }, [chosenKey, entry === undefined]);

  const target = { name, key: key.value || undefined };
  const edit = {
    ...target,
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
  const expiry = ttl.value === "" ? "never expire" : `expire in ${sanitize(ttl.value, 20)} seconds`;
  return (
    <>
      <section ref={card} class="card stack" aria-labelledby="edit">
        <h2 id="edit">
          {chosenKey === undefined ? "Edit" : `The entry ${sanitize(chosenKey, 60)}`}
        </h2>
        {isChosen && <DataStatus of={chosen} />}
        {chosen.value && !entry && <p class="hint">There is no such entry.</p>}
        {entry?.value && <ValueText value={entry.value} name="value" />}
        <ActionButton
          label="Save the entry"
          question={`${effect} It will ${expiry}, and it is not checked against a schema.`}
          disabledBecause={whyReadOnly.value ?? (kind === "list" ? undefined : whyNoKey)}
          run={async () =>
            (await change("collection.set", edit)).isChanged ? "Saved." : "Nothing has changed."
          }
        >
          {hasKeys(kind) && <Field label={kind === "list" ? "Index" : "Key"} text={key} />}
          {kind !== "set" && <Field label="Value as JSON" text={value} class="json" />}
          {kind === "priority-queue" && <Field label="Priority" text={priority} />}
          <Field label="TTL in seconds" text={ttl} />
        </ActionButton>
      </section>
      <DangerZone>
        <ActionButton
          label="Delete the entry"
          discards={lacksKey ? "the entry that you choose above" : what}
          disabledBecause={whyReadOnly.value ?? whyNoKey}
          run={async () =>
            (await change("collection.delete", target)).isChanged
              ? "Deleted."
              : "There was no such entry."
          }
        />
        {props.children}
      </DangerZone>
    </>
  );
}
