import { type Signal, signal } from "@preact/signals";
import { formatSpan } from "mosaik/internal";
import { useEffect, useMemo } from "preact/hooks";
import { nameIn } from "../../model/identity.ts";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { type Column, DataTable, textColumn } from "../../parts/data-table.tsx";
import { formatCount } from "../../parts/format.ts";
import { describeRows, Pager, pageStart } from "../../parts/pager.tsx";
import { Link, PeerLink } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { parseCount } from "../../parts/typed-number.ts";
import { useRead } from "../../parts/use-read.ts";
import { view } from "../../shell/app.ts";
import { route } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { nameColumn, timeColumn } from "./columns.tsx";
import { hasSpaces, SpaceNotices, withSpace } from "./spaces.tsx";
import { DataStatus } from "./states.tsx";

type Lock = OutputOf<"lock.list">["locks"][number];

const columns: readonly Column<Lock>[] = [
  nameColumn("Name", () => "locks"),
  textColumn("kind", "Kind", ({ kind }) => kind),
  {
    name: "holder",
    title: "Holder",
    by: ({ holder }) => (holder ? nameIn(view.value.snapshot, holder.peer) : ""),
    cell: ({ holder }) =>
      holder ? <PeerLink id={holder.peer} snapshot={view.value.snapshot} /> : "–",
  },
  timeColumn("since", "Acquired", ({ holder }) => holder?.sinceMs),
  {
    name: "waiting",
    title: "Waiters, in turn",
    by: ({ waiting }) => waiting,
    cell: ({ waiting, waiters }) => (
      <span class="waiters">
        {waiting === 0 && "–"}
        {waiters.map((peer, turn) => (
          <PeerLink key={turn} id={peer} snapshot={view.value.snapshot} />
        ))}
        {waiting > waiters.length && <span>and {formatCount(waiting - waiters.length)} more</span>}
      </span>
    ),
  },
  {
    name: "token",
    title: "Fencing token",
    numeric: true,
    by: ({ holder }) => holder?.token ?? 0,
    cell: ({ holder }) => (holder ? <code>{holder.token}</code> : "–"),
  },
];

/** The locks and elections with their holders and waiters. The lease of the selected lock can be ended. */
export function Locks() {
  const { selected, query } = route.value;
  // A lock, an election and a schedule can have the same name.
  const choice =
    selected === "" ? { search: query, skip: parseCount(pageStart()) ?? 0 } : { name: selected };
  const list = useRead("lock.list", choice, { everyMs: 1_000 });
  const { locks: rows = [], skipped = 0, total = 0, unread = 0 } = list.value ?? {};
  // A lock without a waiter goes with its lease, and takes along the button that would report the result.
  const ended = useMemo(() => signal(""), [selected]);
  const isHeld = rows.length > 0;
  useEffect(() => {
    if (isHeld) ended.value = "";
  }, [isHeld]);
  const noLock = selected === "" && query === "" ? "No lock is held" : "No such lock is held";
  return (
    <ScreenFrame
      title={selected === "" ? "Locks and elections" : sanitize(selected, 60)}
      tools={selected !== "" && <Link screen="locks">All locks</Link>}
    >
      <DataStatus of={list} />
      <SpaceNotices of={list.value} />
      {list.value && rows.length === 0 && unread === 0 && (
        <Empty title={ended.value || noLock}>
          A lock is listed only while a node holds it or waits for it.
        </Empty>
      )}
      {rows.length > 0 && (
        <div class="stored">
          <DataTable
            name="locks"
            caption="Table of locks"
            columns={withSpace(columns)}
            rows={rows}
            isOnePage={rows.length < total}
            keyOf={({ space, kind, name }) => `${space} ${kind} ${name}`}
          />
        </div>
      )}
      {selected === "" && (
        <Pager
          place={list.value && { ...list.value, rows: describeRows(skipped, rows.length, total) }}
          hasLast
        />
      )}
      {unread > 0 && (selected === "" || rows.length === 0) && (
        <p class="notice warning">
          Up to {formatCount(unread)} more cannot be listed until all data nodes are upgraded. The
          command <code>mosaik data end-lease NAME</code> ends any lock by its name.
        </p>
      )}
      {selected !== "" && rows.length > 0 && (
        <DangerZone>
          {rows.map((lock) => (
            <EndLease key={`${lock.space} ${lock.kind}`} lock={lock} ended={ended} />
          ))}
        </DangerZone>
      )}
    </ScreenFrame>
  );
}

function EndLease({ lock, ended }: { readonly lock: Lock; readonly ended: Signal<string> }) {
  const { space, kind, name, holder } = lock;
  if (holder === undefined) return null;
  const { peer, token, leaseMs } = holder;
  const who = nameIn(view.value.snapshot, peer);
  return (
    <ActionButton
      label={`End the lease on this ${kind}${hasSpaces() ? ` in ${sanitize(space, 40)}` : ""}`}
      discards={`the lease of ${who}, whose unfinished work under it is aborted`}
      question={`The ${kind} passes on when ${who} has been told, or after ${formatSpan(leaseMs)} at the latest.`}
      disabledBecause={whyReadOnly.value}
      run={async () => {
        const { isEnded } = await change("lock.endLease", { space, kind, name, token });
        if (isEnded)
          ended.value = `The lease of ${who} was ended, and nobody holds the ${kind} now`;
        return isEnded ? `The lease of ${who} was ended.` : `${who} no longer held it.`;
      }}
    />
  );
}
