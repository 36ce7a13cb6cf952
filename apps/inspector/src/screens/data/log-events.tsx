import { useEffect, useRef } from "preact/hooks";
import { type Column, countColumn, DataTable, textColumn } from "../../parts/data-table.tsx";
import { Link } from "../../parts/peer.tsx";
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

/** The offset in a parameter of the address, if there is one. */
function offsetIn(parameter: string): number | undefined {
  const text = route.value.screenState[parameter] ?? "";
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** A page of the events of a log, newest first, and the whole value of the chosen event. */
export function LogEvents({ log }: { readonly log: string }) {
  const [last, chosen] = [offsetIn("last"), offsetIn("event")];
  const page = useRead("log.events", { log, last });
  const { events = [], older } = page.value ?? {};
  const names = (["key", "id"] as const).filter((name) => events.some((event) => event[name]));
  const columns: Column<LoggedEvent>[] = [
    offsetColumn,
    timeColumn("at", "Appended", ({ at }) => at),
    ...names.map((name) =>
      textColumn<LoggedEvent>(name, name === "id" ? "Id" : "Key", (event) => event[name] ?? "–"),
    ),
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
            value={route.value.screenState["last"] ?? ""}
            onInput={(event) => setScreenState("last", event.currentTarget.value, "replace")}
          />
          <button
            type="button"
            disabled={last === undefined}
            onClick={() => setScreenState("last", "")}
          >
            Newest events
          </button>
          <button
            type="button"
            disabled={older === undefined}
            onClick={() => setScreenState("last", String(older))}
          >
            Older events
          </button>
        </div>
      </header>
      {chosen !== undefined && <EventValue key={chosen} log={log} offset={chosen} />}
      <DataStatus of={page} />
      {page.value?.events.length === 0 && <p class="hint">The log has no such events.</p>}
      {events.length > 0 && (
        <DataTable
          name="log-events"
          caption="Table of events"
          columns={columns}
          rows={events}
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
