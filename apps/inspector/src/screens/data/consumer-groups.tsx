import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import {
  type Column,
  countColumn,
  DataTable,
  textColumn,
  troubleColumn,
} from "../../parts/data-table.tsx";
import { formatCount, formatCountOf } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { go } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { State } from "../queues/links.tsx";
import { formatWait } from "./columns.tsx";
import { MoveGroup } from "./move-group.tsx";
import { DataStatus } from "./states.tsx";

/** A consumer group as the server describes it. */
export type Group = OutputOf<"log.list">["groups"][number];

/** A count that leads to a tab of the group's queue, whose jobs are the events that the group has taken. */
function QueueLink(props: {
  readonly group: Group;
  readonly tab: string;
  readonly count: number;
  readonly isBad?: boolean;
}) {
  const { group, tab, count, isBad } = props;
  return (
    <Link screen="queues" to={{ selected: `${group.log}#${group.name}`, screenState: { tab } }}>
      {isBad ? <strong class="bad">{formatCount(count)}</strong> : formatCount(count)}
    </Link>
  );
}

const nameColumn: Column<Group> = {
  name: "name",
  title: "Group",
  by: ({ name }) => name,
  cell: ({ log, name, isPaused }) => (
    <>
      <Link screen="logs" to={{ selected: log, screenState: { group: name } }}>
        <SafeText text={name} max={60} />
      </Link>{" "}
      {isPaused && <State of="paused" />}
    </>
  ),
};

const figures: readonly Column<Group>[] = [
  countColumn(
    "lag",
    "Lag",
    ({ lag }) => lag,
    (lag) => formatCountOf(lag, "event"),
  ),
  countColumn("oldest", "Behind by", ({ oldestMs }) => oldestMs, formatWait),
  {
    ...countColumn("dead", "Dead letters", ({ deadLetters }: Group) => deadLetters),
    cell: (group) =>
      group.deadLetters === 0 ? (
        "0"
      ) : (
        <QueueLink group={group} tab="failed" count={group.deadLetters} isBad />
      ),
  },
  {
    ...countColumn("workers", "Workers", ({ workers }: Group) => workers),
    cell: (group) => (
      <QueueLink
        group={group}
        tab="workers"
        count={group.workers}
        isBad={group.workers === 0 && group.lag > 0}
      />
    ),
  },
  countColumn("running", "Running", ({ running }) => running),
  countColumn("pending", "Pending", ({ pending }) => pending),
  troubleColumn("missed", "Missed", ({ missed }) => missed),
];

/** A table of consumer groups with their lag. It takes no room if there are none. */
export function ConsumerGroups(props: {
  readonly groups: readonly Group[];
  /** True if the groups belong to several logs. */
  readonly namesLogs?: boolean;
}) {
  const { groups, namesLogs } = props;
  if (groups.length === 0) return null;
  const logColumn = textColumn<Group>("log", "Event log", ({ log }) => log);
  return (
    <section class="stack" aria-labelledby="consumer-groups">
      <h2 id="consumer-groups">Consumer groups</h2>
      <DataTable
        name="consumer-groups"
        caption="Table of consumer groups"
        columns={[nameColumn, ...(namesLogs ? [logColumn] : []), ...figures]}
        rows={groups}
        keyOf={({ log, name }) => `${log}#${name}`}
      />
    </section>
  );
}

/** One consumer group, with the actions that move or delete it. */
export function GroupScreen({ log, name }: { readonly log: string; readonly name: string }) {
  const list = useRead("log.list", { log });
  const group = list.value?.groups.find((each) => each.name === name);
  return (
    <ScreenFrame
      title={sanitize(name, 60)}
      badge={group?.isPaused && <State of="paused" />}
      tools={
        <Link screen="logs" to={{ selected: log }}>
          The event log <SafeText text={log} max={60} />
        </Link>
      }
    >
      <DataStatus of={list} />
      {list.value && !group && (
        <Empty title="No such consumer group">It was deleted, or it has never had a worker.</Empty>
      )}
      {group && (
        <>
          <p class="hint">
            A consumer group that takes the event at the offset {formatCount(group.nextOffset)}{" "}
            next.
          </p>
          {group.isPaused && (
            <p class="notice warning">
              It is paused, so its workers handle no event.{" "}
              <Link screen="queues" to={{ selected: `${log}#${name}` }}>
                Resume it on the page of its jobs
              </Link>
            </p>
          )}
          {group.retentionUsed >= 0.5 && (
            <p class="notice warning">
              Its backlog takes up {Math.min(100, Math.floor(100 * group.retentionUsed))} % of the
              retention. Events that the retention removes are never handled.
            </p>
          )}
          <dl class="figures">
            {figures.map(({ name, title, cell }) => (
              <div key={name}>
                <dt class="hint">{title}</dt>
                <dd>{cell(group)}</dd>
              </div>
            ))}
          </dl>
          <DangerZone>
            <MoveGroup key={`${log}#${name}`} log={log} group={name} />
            <ActionButton
              label="Delete the group"
              question={`Later events stay in the log, but this group will not handle them.${group.isOvertaken ? " The gap of the events that it has missed will never be reported." : ""}`}
              discards={`the position of ${sanitize(name, 60)}, ${formatCountOf(group.lag, "event")} that it has not handled and its ${formatCountOf(group.deadLetters, "dead letter")}`}
              disabledBecause={
                whyReadOnly.value ??
                (group.workers > 0
                  ? "Stop its workers first, because they would create it again."
                  : undefined)
              }
              run={async () => {
                await change("log.deleteGroup", { log, group: name, seen: group.extent });
                go("logs", { selected: log });
              }}
            />
          </DangerZone>
        </>
      )}
    </ScreenFrame>
  );
}
