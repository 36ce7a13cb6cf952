import { formatBytes } from "@mosaik/primitives/internal";
import { useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton } from "../../parts/action-button.tsx";
import { type Column, countColumn, DataTable } from "../../parts/data-table.tsx";
import { formatClock, formatCount, formatCountOf } from "../../parts/format.ts";
import { describeRows, Pager, pageStart } from "../../parts/pager.tsx";
import { Link } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { go, route, searchFor, typedQuery } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { timeColumn, ValueLine } from "./columns.tsx";
import { type Collection, EntryEditor } from "./entry-editor.tsx";
import { hasKeys } from "./entry-form.ts";
import { SpaceBadge } from "./spaces.tsx";
import { DataStatus } from "./states.tsx";

/** The entries of a collection, with a form to edit them. */
export function CollectionScreen({ name }: { readonly name: string }) {
  const described = useRead("collection.describe", { name });
  const collection = described.value?.collection;
  return (
    <ScreenFrame
      title={sanitize(name, 60)}
      badge={<SpaceBadge of={collection} />}
      tools={<Link screen="data">All collections</Link>}
    >
      <DataStatus of={described} />
      {described.value !== undefined && collection === undefined && (
        <Empty title="No such collection">It was dropped, or it has not been created yet.</Empty>
      )}
      {collection !== undefined && <Contents collection={collection} />}
    </ScreenFrame>
  );
}

function Contents({ collection }: { readonly collection: Collection }) {
  const { name, kind, codec, size, bytes, problem, extent } = collection;
  const entries = formatCountOf(size, "entry", "entries");
  const encoding = codec === "" ? "" : `, with the codec ${codec}`;
  return (
    <>
      <p class="hint">
        <SafeText
          text={`A ${kind} of ${entries} and ${formatBytes(bytes)}${encoding}.`}
          max={160}
        />
      </p>
      {problem !== undefined && (
        <p class="notice error">
          <SafeText text={problem} max={400} />
        </p>
      )}
      <Entries collection={collection} />
      <EntryEditor collection={collection}>
        <ActionButton
          label="Drop the collection"
          discards={`${sanitize(name, 60)} with its ${entries}`}
          question="Programs that have it open will see it empty, and their next write creates it again."
          disabledBecause={whyReadOnly.value}
          run={async () => {
            await change("collection.drop", { name, seen: extent });
            go("data");
          }}
        />
      </EntryEditor>
    </>
  );
}

/** The most previous values that are shown for a key. */
const valuesMax = 20;
/** The most keys whose previous values are kept. */
const keysMax = 1_000;

interface Seen {
  readonly text: string;
  readonly at: number;
}

type Row = OutputOf<"collection.entries">["entries"][number] & { readonly seen: readonly Seen[] };

const keyColumn: Column<Row> = {
  name: "key",
  title: "Key",
  by: ({ key = "" }) => key,
  cell: ({ key = "" }) => (
    <Link screen="data" to={{ ...route.value, screenState: { ...route.value.screenState, key } }}>
      <code>
        <SafeText text={key} max={80} />
      </code>
    </Link>
  ),
};

const valueColumn: Column<Row> = {
  name: "value",
  title: "Value",
  by: ({ value }) => value?.text ?? "",
  cell: ({ value, seen }) =>
    value && (
      <span key={value.text} class={seen.length > 1 ? "flash" : ""}>
        <ValueLine value={value} />
      </span>
    ),
};

const changesColumn: Column<Row> = {
  name: "changes",
  title: "Changes seen",
  by: ({ seen }) => seen.length - 1,
  cell: ({ seen }) =>
    seen.length > 1 && (
      <details>
        <summary>{formatCount(seen.length - 1)}</summary>
        <ol class="log">
          {seen.toReversed().map(({ text, at }) => (
            <li key={at}>
              <time>{formatClock(at)}</time>
              <ValueLine value={{ text, isCut: false }} />
            </li>
          ))}
        </ol>
      </details>
    ),
};

/** The columns that say something about these entries. */
function columnsFor(kind: string, rows: readonly Row[]): Column<Row>[] {
  const columns: Column<Row>[] = [];
  if (hasKeys(kind)) columns.push(kind === "list" ? { ...keyColumn, title: "Index" } : keyColumn);
  if (kind !== "set") columns.push(valueColumn);
  if (kind === "priority-queue")
    columns.push(countColumn("priority", "Priority", ({ priority = 0 }) => priority, String));
  if (rows.some(({ expiresAt }) => expiresAt !== undefined))
    columns.push(timeColumn("expires", "Expires", ({ expiresAt }) => expiresAt));
  if (rows.some(({ seen }) => seen.length > 1)) columns.push(changesColumn);
  return columns;
}

/** The entries of a collection in the order of their keys, a page at a time. Changed values flash. */
function Entries({ collection: { name, kind, size } }: { readonly collection: Collection }) {
  const { query } = route.value;
  const canSearch = hasKeys(kind) && kind !== "list";
  const search = canSearch ? query : "";
  const history = useRef(new Map<string, Seen[]>());
  const range = { search, start: pageStart() };
  const page = useRead("collection.entries", { name, ...range }, { everyMs: 1_000 });
  const rows = (page.value?.entries ?? []).map((entry) => {
    return { ...entry, seen: remember(history.current, entry.key ?? "", entry.value?.text ?? "") };
  });
  const { skipped = 0, previous, next } = page.value ?? {};
  const described = describeRows(skipped, rows.length, search === "" ? size : undefined);
  return (
    <section class="stack stored" aria-labelledby="entries">
      <header class="screen-head">
        <h2 id="entries">Entries</h2>
        {canSearch && (
          <div class="tools">
            <input
              aria-label="Keys that start with"
              placeholder="Keys that start with …"
              value={typedQuery.value}
              onInput={(event) => searchFor(event.currentTarget.value)}
            />
          </div>
        )}
      </header>
      <DataStatus of={page} />
      {query !== "" && !canSearch && (
        <p class="hint">The filter finds keys, and a {kind} has none, so nothing is left out.</p>
      )}
      {search !== "" && page.value?.entries.length === 0 && previous === undefined && (
        <p class="hint">No key starts like this. A number matches only as a whole.</p>
      )}
      {rows.length > 0 && (
        <DataTable
          name="entries"
          caption="Table of entries"
          columns={columnsFor(kind, rows)}
          rows={rows}
          isOnePage={(previous ?? next) !== undefined}
          keyOf={({ key = "" }) => key}
          isSelected={({ key }) => key !== undefined && key === route.value.screenState["key"]}
        />
      )}
      <Pager
        place={page.value && { rows: described, previous, next, last: "last" }}
        hasLast={search === ""}
      />
    </section>
  );
}

/** The values of a key since the screen was opened, the newest last. */
function remember(history: Map<string, Seen[]>, key: string, text: string): readonly Seen[] {
  const values = history.get(key) ?? [];
  if (values.at(-1)?.text === text) return values;
  const next = [...values, { text, at: Date.now() }].slice(-valuesMax);
  if (history.has(key) || history.size < keysMax) history.set(key, next);
  return next;
}
