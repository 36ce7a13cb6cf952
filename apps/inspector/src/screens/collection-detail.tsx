import {
  type CollectionItem,
  CollectionItemsSection,
  EditCollectionAction,
  type ReportedCollection,
} from "@mosaik/collections";
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import type { Collection } from "../model/collections.ts";
import { nameIn, writerIn } from "../model/identity.ts";
import { sanitize } from "../model/sanitize.ts";
import { ActionButton } from "../parts/action-button.tsx";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatClock, formatCount } from "../parts/format.ts";
import { Link, PeerLink, peerColumn } from "../parts/peer.tsx";
import { ScreenFrame, SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { lazy } from "./lazy.tsx";

const QueueJobs = lazy(async () => (await import("./queue-jobs.tsx")).QueueJobs);

type Copy = ReportedCollection & { readonly peer: string };

const columns: readonly Column<Copy>[] = [
  peerColumn("peer", "Replica"),
  {
    name: "role",
    title: "Role",
    by: ({ role }) => role,
    cell: ({ role, state, online }) =>
      `${state === "running" ? role : state}${online ? "" : ", offline"}`,
  },
  {
    name: "version",
    title: "Version",
    numeric: true,
    by: ({ version }) => version,
    cell: ({ version }) => formatCount(version),
  },
  {
    name: "size",
    title: "Items",
    numeric: true,
    by: ({ size }) => size,
    cell: ({ size }) => formatCount(size),
  },
  {
    name: "lag",
    title: "Behind",
    numeric: true,
    by: ({ lag }) => lag,
    cell: ({ lag }) => formatCount(lag),
  },
  {
    name: "durability",
    title: "Durability",
    by: ({ durability }) => durability,
    cell: ({ durability }) => durability,
  },
  {
    name: "hash",
    title: "Hash",
    by: ({ hash }) => hash,
    cell: ({ hash }) => <code title={sanitize(hash)}>{sanitize(hash.slice(0, 12))}</code>,
  },
];

/** The details of a collection: its replicas and items. */
export function CollectionDetail({ collection }: { readonly collection: Collection }) {
  const through = useSignal("");
  const rows = [...collection.copies].map(([peer, reported]) => ({ peer, ...reported }));
  const peers = rows.map(({ peer }) => peer);
  const peer = peers.includes(through.value) ? through.value : (peers[0] ?? "");
  const writers = rows.filter(({ role }) => role !== "reader");
  const writer = (writers.find(({ role }) => role === "leader") ?? writers[0])?.peer ?? "";
  return (
    <ScreenFrame
      title={sanitize(collection.name, 60) || "A collection"}
      tools={<Link screen="collections">All collections</Link>}
    >
      <DataTable
        name="copies"
        caption="Replicas"
        columns={columns}
        rows={rows}
        keyOf={(row) => row.peer}
      />
      {collection.kind === "queue" && writer !== "" && (
        <QueueJobs queue={collection.id} peer={writer} />
      )}
      <Items
        collection={collection.id}
        peer={peer}
        picker={
          <label>
            Read from{" "}
            <select
              value={peer}
              onChange={(event) => {
                through.value = event.currentTarget.value;
              }}
            >
              {peers.map((id) => (
                <option key={id} value={id}>
                  {nameIn(view.value.snapshot, id)}
                </option>
              ))}
            </select>
          </label>
        }
      />
      {writer !== "" && <Edit collection={collection} writer={writer} />}
    </ScreenFrame>
  );
}

/** Most previous values that are shown per key. */
const valuesMax = 20;
/** Most keys with previous values. */
const keysMax = 1_000;

interface Seen {
  readonly value: string;
  readonly at: number;
}

type ItemRow = CollectionItem & { readonly values: readonly Seen[] };

const itemColumns: readonly Column<ItemRow>[] = [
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
    name: "by",
    title: "Written by",
    by: ({ by = "" }) => by,
    cell: ({ by }) => {
      const { snapshot } = view.value;
      return by === undefined ? "" : <PeerLink id={writerIn(snapshot, by)} snapshot={snapshot} />;
    },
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

/** The items of a collection by key, in pages. Changed values flash. */
function Items({
  collection,
  peer,
  picker,
}: {
  readonly collection: string;
  readonly peer: string;
  readonly picker: ComponentChildren;
}) {
  const prefix = useSignal("");
  const after = useSignal("");
  const history = useRef(new Map<string, Seen[]>());
  const query = {
    collection,
    ...(prefix.value === "" ? {} : { prefix: prefix.value }),
    ...(after.value === "" ? {} : { after: after.value }),
  };
  const section = useSection(peer, CollectionItemsSection, query, 500);
  const reported = section.state === "ready" ? section.value : undefined;
  const rows = (reported?.items ?? []).map((item, at) => {
    return { ...item, values: remember(history.current, item.key ?? String(at), item.value ?? "") };
  });
  return (
    <section class="stack" aria-labelledby="items">
      <header class="screen-head">
        <h2 id="items">Items</h2>
        <div class="tools">
          {picker}
          <input
            aria-label="Keys that start with"
            placeholder="Keys that start with …"
            value={prefix.value}
            onInput={(event) => {
              prefix.value = event.currentTarget.value;
              after.value = "";
            }}
          />
        </div>
      </header>
      <SectionStatus section={section} />
      {reported !== undefined && (
        <>
          <DataTable
            name="items"
            caption="Items"
            columns={itemColumns}
            rows={rows}
            keyOf={({ key = "" }) => key}
          />
          <p class="hint">
            {formatCount(rows.length)} of {formatCount(reported.size)}, at version{" "}
            {formatCount(reported.version)}{" "}
            {after.value !== "" && (
              <button type="button" onClick={() => page(after, "")}>
                First page
              </button>
            )}{" "}
            {reported.next !== undefined && (
              <button type="button" onClick={() => page(after, reported.next ?? "")}>
                Next page
              </button>
            )}
          </p>
        </>
      )}
    </section>
  );
}

function page(after: { value: string }, to: string): void {
  after.value = to;
}

/** The values of a key since the screen was opened, the newest last. */
function remember(history: Map<string, Seen[]>, key: string, value: string): readonly Seen[] {
  const values = history.get(key) ?? [];
  if (values.at(-1)?.value === value) return values;
  const next = [...values, { value, at: Date.now() }].slice(-valuesMax);
  if (history.has(key) || history.size < keysMax) history.set(key, next);
  return next;
}

/** A form that writes or removes an item through a writer of the collection. */
function Edit({
  collection,
  writer,
}: {
  readonly collection: Collection;
  readonly writer: string;
}) {
  const key = useSignal("");
  const value = useSignal("");
  const who = nameIn(view.value.snapshot, writer);
  const keyed = (): { readonly key?: string } => (key.value === "" ? {} : { key: key.value });
  const what = sanitize(key.value, 60) || "the value";
  const reported = ({
    applied,
    version,
  }: {
    readonly applied: boolean;
    readonly version: number;
  }): string => (applied ? `done, version ${version}` : "no change");
  return (
    <section class="card" aria-labelledby="edit">
      <h2 id="edit">Edit</h2>
      <div class="act">
        <label>
          Key{" "}
          <input
            value={key.value}
            onInput={(event) => {
              key.value = event.currentTarget.value;
            }}
          />
        </label>
        <label>
          Value{" "}
          <input
            class="json"
            value={value.value}
            onInput={(event) => {
              value.value = event.currentTarget.value;
            }}
          />
        </label>
      </div>
      <div class="act">
        <ActionButton
          peer={writer}
          action={EditCollectionAction}
          input={() => ({
            collection: collection.id,
            kind: "put" as const,
            ...keyed(),
            value: value.value,
          })}
          label="Put"
          question={`${who} will set ${what} to ${sanitize(value.value, 120)}. Continue?`}
          describe={reported}
        />
        <ActionButton
          peer={writer}
          action={EditCollectionAction}
          input={() => ({ collection: collection.id, kind: "remove" as const, ...keyed() })}
          label="Remove"
          question={`${who} will remove ${what}. Continue?`}
          describe={reported}
        />
      </div>
    </section>
  );
}
