import {
  type CollectionReport,
  DropCollectionAction,
  EditEntriesAction,
  EntriesSection,
  type EntryEdit,
  type EntryReport,
} from "@mosaik/store";
import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import { sharedDataOf } from "../model/data.ts";
import { sanitize } from "../model/sanitize.ts";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { Field } from "../parts/field.tsx";
import { formatBytes, formatClock, formatDateTime } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { Pager } from "../parts/pager.tsx";
import { Link } from "../parts/peer.tsx";
import { ScreenFrame, SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { ConsumerGroups, LatestEvents } from "./event-log.tsx";
import { QueueJobs } from "./queue-jobs.tsx";

/** A collection, and the data node that it is read from and written through. */
interface Props {
  readonly collection: CollectionReport;
  readonly peer: string;
}

const nouns: Readonly<Record<string, string>> = {
  queue: "queue",
  "event-log": "event log",
  "consumer-group": "consumer group",
};

/** The entries of a collection with a form to edit them, the jobs of a queue or a consumer group, or the events of a log. */
export function CollectionDetail({ collection, peer }: Props) {
  const { name, kind, codec, bytes, queue, log } = collection;
  const all = sharedDataOf(view.value.snapshot)?.collections ?? [];
  const title = sanitize(name, 60) || "A collection";
  return (
    <ScreenFrame
      title={title}
      tools={
        kind !== "queue" ? (
          <Link screen="data">All shared data</Link>
        ) : (
          <Link screen="queues">All queues</Link>
        )
      }
    >
      <p class="hint">
        <SafeText
          text={`${log ? "An" : "A"} ${nouns[kind] ?? kind} of ${formatBytes(bytes)}${codec === "" ? "" : `, with the codec ${codec}`}.`}
          max={120}
        />
      </p>
      <ConsumerGroups among={all.filter((one) => one.name === name || one.group?.log === name)} />
      {log !== undefined && <LatestEvents log={name} peer={peer} />}
      {queue !== undefined && <QueueJobs queue={name} status={queue} peer={peer} />}
      {log === undefined && queue === undefined && (
        <>
          <Entries collection={collection} peer={peer} />
          <Edit collection={collection} peer={peer} />
        </>
      )}
      <div class="act">
        <NodeActionButton
          peer={peer}
          action={DropCollectionAction}
          input={() => ({ collection: name })}
          label={`Drop ${nouns[kind] ?? "collection"}`}
          question={`${title} and everything in it will be deleted. This cannot be undone. Continue?`}
          describe={() => "dropped"}
        />
      </div>
    </ScreenFrame>
  );
}

const hasKeys = (kind: string): boolean => kind !== "cell" && kind !== "once";

/** Most previous values that are shown per key. */
const valuesMax = 20;
/** Most keys with previous values. */
const keysMax = 1_000;

interface Seen {
  readonly value: string;
  readonly at: number;
}

type EntryRow = EntryReport & { readonly values: readonly Seen[] };

const entryColumns: readonly Column<EntryRow>[] = [
  {
    name: "key",
    title: "Key",
    by: ({ key = "" }) => key,
    cell: ({ key, priority }) => (
      <>
        <code>
          <SafeText text={key ?? "–"} max={80} />
        </code>
        {priority !== undefined && <small> priority {priority}</small>}
      </>
    ),
  },
  {
    name: "value",
    title: "Value",
    by: ({ value = "" }) => value,
    cell: ({ value, shown, values }) => (
      <span key={value} class={values.length > 1 ? "flash" : ""}>
        <code>
          <SafeText text={value ?? "–"} max={400} />
        </code>
        {shown !== undefined && <small> {shown}</small>}
      </span>
    ),
  },
  {
    name: "expires",
    title: "Expires",
    by: ({ expiresAt = Number.MAX_SAFE_INTEGER }) => expiresAt,
    cell: ({ expiresAt }) => formatDateTime(expiresAt),
  },
  {
    name: "changes",
    title: "Changes seen",
    by: ({ values }) => values.length - 1,
    cell: ({ values }) =>
      values.length < 2 ? (
        ""
      ) : (
        <details>
          <summary>{values.length - 1}</summary>
          <ol class="log">
            {[...values].reverse().map(({ value, at }) => (
              <li key={at}>
                <time>{formatClock(at)}</time>
                <code>
                  <SafeText text={value} max={120} />
                </code>
              </li>
            ))}
          </ol>
        </details>
      ),
  },
];

/** The entries of a collection in the order of their keys, a page at a time. Changed values flash. */
function Entries({ collection: { name, kind, size }, peer }: Props) {
  const prefix = useSignal("");
  const start = useSignal("");
  const history = useRef(new Map<string, Seen[]>());
  const query = {
    collection: name,
    start: start.value,
    ...(prefix.value !== "" && { prefix: prefix.value }),
  };
  const section = useSection(peer, EntriesSection, query, 500);
  const page = section.state === "ready" ? section.value : undefined;
  const rows = (page?.entries ?? []).map((entry) => {
    return { ...entry, values: remember(history.current, entry.key ?? "", entry.value ?? "") };
  });
  return (
    <section class="stack" aria-labelledby="entries">
      <header class="screen-head">
        <h2 id="entries">Entries</h2>
        {hasKeys(kind) && kind !== "list" && (
          <div class="tools">
            <input
              aria-label="Keys that start with"
              placeholder="Keys that start with …"
              value={prefix.value}
              onInput={(event) => {
                prefix.value = event.currentTarget.value;
                start.value = "";
              }}
            />
          </div>
        )}
      </header>
      <SectionStatus section={section} />
      {page !== undefined && (
        <>
          <DataTable
            name="entries"
            caption="Table of entries"
            columns={entryColumns}
            rows={rows}
            keyOf={({ key = "" }) => key}
          />
          <Pager shown={rows.length} total={size} start={start} next={page.next} />
        </>
      )}
    </section>
  );
}

/** The values of a key since the screen was opened, the newest last. */
function remember(history: Map<string, Seen[]>, key: string, value: string): readonly Seen[] {
  const values = history.get(key) ?? [];
  if (values.at(-1)?.value === value) return values;
  const next = [...values, { value, at: Date.now() }].slice(-valuesMax);
  if (history.has(key) || history.size < keysMax) history.set(key, next);
  return next;
}

/** A form that sets or deletes an entry. It has only the fields that the kind of the collection has. */
function Edit({ collection: { name, kind }, peer }: Props) {
  const key = useSignal("");
  const value = useSignal("");
  const priority = useSignal("");
  const ttl = useSignal("");
  const keyed = (): EntryEdit => (key.value === "" ? {} : { key: key.value });
  const filled = (): EntryEdit => ({
    ...keyed(),
    ...(kind !== "set" && { value: value.value }),
    ...(priority.value !== "" && { priority: Number(priority.value) }),
    ...(ttl.value !== "" && { ttlMs: Math.round(Number(ttl.value) * 1_000) }),
  });
  const what = sanitize(key.value, 60) || "the value";
  const setting = kind === "set" ? "added" : `set to ${sanitize(value.value, 120)}`;
  const expiry =
    ttl.value === "" ? "never expires" : `expires in ${sanitize(ttl.value, 20)} seconds`;
  const describe = ({ changed }: { readonly changed: number }): string =>
    changed > 0 ? "done" : "no change";
  return (
    <section class="card" aria-labelledby="edit">
      <h2 id="edit">Edit</h2>
      <div class="act">
        {hasKeys(kind) && <Field label={kind === "list" ? "Index" : "Key"} text={key} />}
        {kind !== "set" && <Field label="Value as JSON" text={value} class="json" />}
        {kind === "priority-queue" && <Field label="Priority" text={priority} />}
        <Field label="TTL in seconds" text={ttl} />
      </div>
      <div class="act">
        <NodeActionButton
          peer={peer}
          action={EditEntriesAction}
          input={() => ({ collection: name, change: "set" as const, entries: [filled()] })}
          label="Set"
          question={`${what} will be ${setting}, and ${expiry}. The value is not checked against a schema. Continue?`}
          describe={describe}
        />
        <NodeActionButton
          peer={peer}
          action={EditEntriesAction}
          input={() => ({ collection: name, change: "delete" as const, entries: [keyed()] })}
          label="Delete"
          question={`${what} will be deleted. Continue?`}
          describe={describe}
        />
      </div>
    </section>
  );
}
