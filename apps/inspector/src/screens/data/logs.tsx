import { formatBytes } from "@mosaik/primitives/internal";
import { formatSpan } from "mosaik/internal";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { type Column, countColumn, DataTable, textColumn } from "../../parts/data-table.tsx";
import { formatCount, formatCountOf } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { useRead } from "../../parts/use-read.ts";
import { go, route } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { nameColumn } from "./columns.tsx";
import { ConsumerGroups, type Group, GroupScreen } from "./consumer-groups.tsx";
import { LogEvents } from "./log-events.tsx";
import { LogUsers } from "./log-users.tsx";
import { SpaceBadge, SpaceNotices, withSpace } from "./spaces.tsx";
import { DataStatus, MoreRows } from "./states.tsx";

type Log = OutputOf<"log.list">["logs"][number];

/** The event logs with the lag of their consumer groups, the selected log, or one of its groups. */
export function Logs() {
  const { selected, screenState } = route.value;
  const { group } = screenState;
  if (selected === "") return <LogList />;
  if (group) return <GroupScreen key={`${selected}#${group}`} log={selected} name={group} />;
  return <LogScreen key={selected} name={selected} />;
}

const eventsIn = (log: Log): number => log.nextOffset - log.firstOffset;

function formatRetention({ retain: { forMs, bytes } }: Log): string {
  const limits = [forMs && formatSpan(forMs), bytes && formatBytes(bytes)];
  return limits.filter(Boolean).join(" or ") || "no limit";
}

const columns: readonly Column<Log>[] = [
  nameColumn("Event log", () => "logs"),
  countColumn("events", "Events", eventsIn),
  countColumn("bytes", "Size", ({ bytes }) => bytes, formatBytes),
  countColumn("groups", "Groups", ({ groups }) => groups),
  textColumn("retention", "Retention", formatRetention),
];

function LogList() {
  const search = route.value.query;
  const list = useRead("log.list", { search });
  const { logs = [], groups = [], hasMore } = list.value ?? {};
  return (
    <ScreenFrame title="Event logs">
      <DataStatus of={list} />
      <SpaceNotices of={list.value} />
      {list.value && logs.length + groups.length === 0 && !hasMore && (
        <Empty title="No event logs">
          {search === ""
            ? "An event log appears here once the application has opened it."
            : "No event log or consumer group has a name that matches the search."}
        </Empty>
      )}
      {logs.length > 0 && (
        <DataTable
          name="logs"
          caption="Table of event logs"
          isOnePage={hasMore === true}
          columns={withSpace(columns)}
          rows={logs}
          keyOf={({ space, name }) => `${space} ${name}`}
        />
      )}
      <ConsumerGroups groups={groups} namesLogs />
      {hasMore && <MoreRows command="mosaik event-logs ls" />}
    </ScreenFrame>
  );
}

function LogScreen({ name }: { readonly name: string }) {
  const list = useRead("log.list", { log: name });
  const { logs: [log] = [], groups = [] } = list.value ?? {};
  const missingItems = log?.missingItems ?? 0;
  return (
    <ScreenFrame
      title={sanitize(name, 60)}
      badge={<SpaceBadge of={log} />}
      tools={<Link screen="logs">All event logs</Link>}
    >
      <DataStatus of={list} />
      {!log && <SpaceNotices of={list.value} />}
      {list.value?.silentSpaces.length === 0 && !log && (
        <Empty title="No such event log">It was dropped, or it has not been created yet.</Empty>
      )}
      {log && (
        <>
          <p class="hint">
            An event log of {formatCountOf(eventsIn(log), "event")} and {formatBytes(log.bytes)}.
            {eventsIn(log) > 0 && ` The first offset is ${formatCount(log.firstOffset)}.`} The next
            offset is {formatCount(log.nextOffset)}. Retention: {formatRetention(log)}.
            {missingItems > 0 &&
              ` It lacks ${formatCountOf(missingItems, "item")} of the streams that it records.`}
          </p>
          <ConsumerGroups groups={groups} />
          <LogUsers log={log} />
          <LogEvents log={name} />
          <DropLog log={log} groups={groups} />
        </>
      )}
    </ScreenFrame>
  );
}

function DropLog({ log, groups }: { readonly log: Log; readonly groups: readonly Group[] }) {
  const { name } = log;
  const deadLetters = groups.reduce((sum, group) => sum + group.deadLetters, 0);
  let discards = `${sanitize(name, 60)} with its ${formatCountOf(eventsIn(log), "event")}`;
  if (log.groups > 0)
    discards += `, and ${formatCountOf(log.groups, "consumer group")} with ${formatCountOf(deadLetters, "dead letter")}`;
  const hasWorkers = groups.some(({ workers }) => workers > 0);
  return (
    <DangerZone>
      <ActionButton
        label="Drop the event log"
        discards={discards}
        disabledBecause={
          whyReadOnly.value ?? (hasWorkers ? "Stop the workers of its groups first." : undefined)
        }
        run={async () => {
          await change("collection.drop", { name, seen: log.extent });
          go("logs");
        }}
      />
    </DangerZone>
  );
}
