import { useEffect, useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { type Column, countColumn, DataTable } from "../../parts/data-table.tsx";
import { formatCount } from "../../parts/format.ts";
import { type PagePlace, Pager } from "../../parts/pager.tsx";
import { Link } from "../../parts/peer.tsx";
import { shortenerOf } from "../../parts/shorten-ids.ts";
import { SafeText } from "../../parts/text.tsx";
import { countProblem, parseCount } from "../../parts/typed-number.ts";
import { useRead } from "../../parts/use-read.ts";
import { ValueText } from "../../parts/value-text.tsx";
import { route, setScreenState } from "../../shell/route.ts";
import type { OutputOf } from "../../shell/server.ts";
import { timeColumn, ValueLine } from "./columns.tsx";
import { DataStatus } from "./states.tsx";

type LoggedEvent = OutputOf<"log.events">["events"][number];

const offsetColumn: Column<LoggedEvent> = {
  name: "offset",
  title: "Offset",
  by: ({ offset }) => offset,
  cell: ({ offset }) => {
    const screenState = { ...route.value.screenState, event: String(offset) };
    return (
      <Link screen="logs" to={{ ...route.value, screenState }}>
        {offset}
      </Link>
    );
  },
};

const valueColumn: Column<LoggedEvent> = {
  name: "value",
  title: "Value",
  by: ({ value }) => value.text,
  cell: ({ value }) => <ValueLine value={value} />,
};

const missingColumn = countColumn<LoggedEvent>(
  "missing",
  "Items missing before",
  ({ missingBefore }) => missingBefore,
);

/** The column of the keys or the ids. The ids of a recorded stream are long, and differ only at their ends. */
function nameColumnOf(name: "key" | "id", events: readonly LoggedEvent[]): Column<LoggedEvent> {
  const of = (event: LoggedEvent): string => event[name] ?? "–";
  const shorten = shortenerOf(events.map(of), name === "id" ? 20 : 40);
  const cell = (event: LoggedEvent) => (
    <span title={sanitize(of(event), 256)}>
      <SafeText text={shorten(of(event))} max={256} />
    </span>
  );
  return { name, title: name === "id" ? "Id" : "Key", by: of, cell };
}

const pageLabels = ["Newest events", "Newer events", "Older events", "Oldest events"] as const;

function placeOf({ events, nextOffset, newer, older, oldest }: OutputOf<"log.events">): PagePlace {
  const [from, to] = [events[0], events.at(-1)];
  return {
    rows: from && to ? `Offsets ${formatCount(from.offset)} to ${formatCount(to.offset)}` : "",
    // The newest page has no offset in its address, so that it follows the log.
    previous: newer !== undefined && newer >= nextOffset - 1 ? "" : newer?.toString(),
    next: older?.toString(),
    last: String(oldest),
  };
}

/** The offset in a parameter of the address, if there is one. */
function offsetIn(parameter: string): number | undefined {
  return parseCount(route.value.screenState[parameter] ?? "");
}

/** A page of the events of a log, newest first, and the whole value of the chosen event. */
export function LogEvents({ log }: { readonly log: string }) {
  const [last, chosen] = [offsetIn("last"), offsetIn("event")];
  const page = useRead("log.events", { log, last });
  const { events = [], older, newer, firstOffset = 0 } = page.value ?? {};
  const typed = route.value.screenState["last"] ?? "";
  const problem = countProblem(typed);
  const names = (["key", "id"] as const).filter((name) => events.some((event) => event[name]));
  const columns: Column<LoggedEvent>[] = [
    offsetColumn,
    timeColumn("at", "Appended", ({ at }) => at),
    ...names.map((name) => nameColumnOf(name, events)),
    ...(events.some(({ missingBefore }) => missingBefore > 0) ? [missingColumn] : []),
    valueColumn,
  ];
  return (
    <section class="stack stored" aria-labelledby="log-events">
      <header class="screen-head">
        <h2 id="log-events">Events, newest first</h2>
        <div class="tools">
          <input
            aria-label="From the offset"
            placeholder="From the offset …"
            inputMode="numeric"
            aria-invalid={problem !== undefined}
            value={typed}
            onInput={(event) => setScreenState("last", event.currentTarget.value, "replace")}
          />
        </div>
      </header>
      {problem !== undefined && (
        <p class="notice warning" role="alert">
          That is not an offset. {problem}
        </p>
      )}
      {last !== undefined && last < firstOffset && (
        <p class="hint">
          The events before the offset {formatCount(firstOffset)} have been removed.
        </p>
      )}
      <Pager
        place={page.value && placeOf(page.value)}
        labels={pageLabels}
        parameter="last"
        hasLast
      />
      {chosen !== undefined && <EventValue key={chosen} log={log} offset={chosen} />}
      <DataStatus of={page} />
      {page.value?.events.length === 0 && <p class="hint">The log has no events.</p>}
      {events.length > 0 && (
        <DataTable
          name="log-events"
          caption="Table of events"
          columns={columns}
          rows={events}
          isOnePage={(older ?? newer) !== undefined}
          keyOf={({ offset }) => String(offset)}
          isSelected={({ offset }) => offset === chosen}
        />
      )}
    </section>
  );
}

function EventValue({ log, offset }: { readonly log: string; readonly offset: number }) {
  const event = useRead("log.event", { log, offset }, { everyMs: Number.POSITIVE_INFINITY });
  const value = event.value?.value;
  const card = useRef<HTMLElement>(null);
  useEffect(() => void card.current?.scrollIntoView({ block: "nearest" }), [value]);
  return (
    <section ref={card} class="card stack" aria-labelledby="event">
      <h3 id="event">The event at the offset {offset}</h3>
      <DataStatus of={event} />
      {event.value && !value && <p class="hint">The log does not have this event.</p>}
      {value && <ValueText value={value} name="event" />}
    </section>
  );
}
