import {
  type CollectionReport,
  type ConsumerGroupReport,
  type EventReport,
  LogEventsSection,
} from "@mosaik/store";
import { formatSpan } from "mosaik/internal";
import {
  type Column,
  countColumn,
  DataTable,
  textColumn,
  troubleColumn,
} from "../parts/data-table.tsx";
import { formatDateTime } from "../parts/format.ts";
import { Link } from "../parts/peer.tsx";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";

const groupColumns: readonly Column<ConsumerGroupReport>[] = [
  textColumn("log", "Event log", ({ log }) => log),
  {
    name: "name",
    title: "Group",
    by: ({ name }) => name,
    cell: ({ log, name }) => (
      <Link screen="data" to={{ selected: `${log}#${name}` }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  countColumn("workers", "Workers", ({ workers }) => workers),
  countColumn("lag", "Lag", ({ lag }) => lag),
  countColumn(
    "oldest",
    "Oldest event",
    ({ oldestMs }) => oldestMs,
    (ms) => (ms === 0 ? "–" : formatSpan(ms)),
  ),
  countColumn("pending", "Pending", ({ pending }) => pending),
  troubleColumn("dead", "Dead letters", ({ deadLetters }) => deadLetters),
  troubleColumn("missed", "Missed", ({ missed }) => missed),
];

/** The consumer groups among some collections, with their lag. */
export function ConsumerGroups({ among }: { readonly among: readonly CollectionReport[] }) {
  const groups = among.flatMap(({ group }) => group ?? []);
  if (groups.length === 0) return null;
  return (
    <section class="stack" aria-labelledby="consumer-groups">
      <h2 id="consumer-groups">Consumer groups</h2>
      <DataTable
        name="consumer-groups"
        caption="Table of consumer groups"
        columns={groupColumns}
        rows={groups}
        keyOf={({ log, name }) => `${log}#${name}`}
      />
    </section>
  );
}

const eventColumns: readonly Column<EventReport>[] = [
  textColumn("offset", "Offset", ({ offset }) => String(offset)),
  {
    name: "at",
    title: "Appended",
    by: ({ atMs }) => atMs,
    cell: ({ atMs }) => formatDateTime(atMs),
  },
  textColumn("key", "Key", ({ key = "–" }) => key),
  textColumn("id", "Id", ({ id = "–" }) => id),
  {
    name: "value",
    title: "Value",
    by: ({ value = "" }) => value,
    cell: ({ value = "–" }) => (
      <code>
        <SafeText text={value} max={400} />
      </code>
    ),
  },
];

/** The latest events of a log, the newest first. */
export function LatestEvents({ log, peer }: { readonly log: string; readonly peer: string }) {
  const section = useSection(peer, LogEventsSection, { log, limit: 32 }, 1_000);
  return (
    <section class="stack" aria-labelledby="latest-events">
      <h2 id="latest-events">Latest events</h2>
      <SectionStatus section={section} />
      {section.state === "ready" && (
        <DataTable
          name="log-events"
          caption="Table of events"
          columns={eventColumns}
          rows={section.value.events.toReversed()}
          keyOf={({ offset }) => String(offset)}
        />
      )}
    </section>
  );
}
