import {
  groupEvents,
  hidesOwnEvents,
  isOwnEvent,
  isRoutine,
  showsText,
  toneOf,
} from "../model/event-groups.ts";
import type { NodeEvent } from "../model/fact.ts";
import { nameIn, nameLengths, peersOf } from "../model/identity.ts";
import { sanitize } from "../model/sanitize.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { EventList } from "../parts/event-list.tsx";
import { formatClock, formatCount } from "../parts/format.ts";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { view } from "../shell/app.ts";
import { route, setScreenState } from "../shell/route.ts";

const shownMax = 200;

/** The recorded events. */
export function Events() {
  const { events, snapshot, groups } = view.value;
  const { query, screenState } = route.value;
  const areas = [...new Set(events.map(areaOf))].sort();
  const hidesOwn = hidesOwnEvents(snapshot, events);
  const matches = (event: NodeEvent): boolean =>
    !(hidesOwn && isOwnEvent(event, snapshot.me)) &&
    (screenState["area"] ? areaOf(event) === screenState["area"] : !isRoutine(event));
  // The search applies to the finished lines, because their text depends on the other events.
  const isSearch = query !== "";
  const lines = groupEvents(events, isSearch ? events.length : shownMax, matches, snapshot).filter(
    (line) => !isSearch || showsText(line, query, snapshot, groups),
  );
  const shown = isSearch
    ? lines.flatMap(({ reports }) => reports).sort((a, b) => a.at - b.at)
    : events.filter(matches);
  return (
    <ScreenFrame title="Events" tools={<Tools areas={areas} />}>
      {shown.length === 0 ? (
        <Empty title="No events">
          {events.length === 0
            ? "No node has reported an event yet."
            : "No event matches your search."}
        </Empty>
      ) : (
        <>
          <Lanes events={shown} snapshot={snapshot} />
          <p class="hint">
            {formatCount(shown.length)} events; reports of the same event are grouped below.
          </p>
          <div class="card">
            <EventList
              eventGroups={lines.slice(0, shownMax)}
              snapshot={snapshot}
              label="Events, newest first"
            />
          </div>
        </>
      )}
    </ScreenFrame>
  );
}

function areaOf({ name }: NodeEvent): string {
  return name.split(".")[0] ?? name;
}

function Tools({ areas }: { readonly areas: readonly string[] }) {
  return (
    <>
      <label class="unseen" for="area">
        Area
      </label>
      <select
        id="area"
        value={route.value.screenState["area"] ?? ""}
        onChange={(event) => setScreenState("area", event.currentTarget.value, "replace")}
      >
        <option value="">All areas</option>
        {areas.map((area) => (
          <option key={area} value={area}>
            {sanitize(area, 40)}
          </option>
        ))}
      </select>
    </>
  );
}

const lanesMax = 24;
const marksMax = 1_500;
const laneHeight = 18;
const width = 1_000;

/** A timeline with a lane for each node and a mark for each event. */
function Lanes({
  events,
  snapshot,
}: {
  readonly events: readonly NodeEvent[];
  readonly snapshot: Snapshot;
}) {
  const newest = events.slice(-marksMax);
  const from = newest[0]?.at ?? 0;
  const to = Math.max(from + 1, newest.at(-1)?.at ?? 0);
  const known = peersOf(snapshot, true).map(({ id }) => id);
  const reporters = new Set(newest.map(({ peer }) => peer));
  const lanes = [...new Set([...known, ...reporters])]
    .filter((id) => reporters.has(id))
    .slice(0, lanesMax);
  return (
    <figure class="lanes">
      <ul aria-hidden="true">
        {lanes.map((id) => (
          <li key={id}>{nameIn(snapshot, id, nameLengths.narrow)}</li>
        ))}
      </ul>
      <svg
        viewBox={`0 0 ${width} ${lanes.length * laneHeight}`}
        height={lanes.length * laneHeight}
        preserveAspectRatio="none"
        role="img"
        aria-label={`Events of ${lanes.length} nodes from ${formatClock(from)} to ${formatClock(to)}; the list below has the same events`}
      >
        {lanes.map((id, lane) => (
          <path key={id} class="lane" d={`M0,${(lane + 0.5) * laneHeight}H${width}`} />
        ))}
        {["plain", "good", "bad"].map((tone) => (
          <path key={tone} class={`marks ${tone}`} d={marksOf(newest, lanes, tone, from, to)} />
        ))}
      </svg>
      <figcaption>
        <span>{formatClock(from)}</span>
        <span>{formatClock(to)}</span>
      </figcaption>
    </figure>
  );
}

function marksOf(
  events: readonly NodeEvent[],
  lanes: readonly string[],
  tone: string,
  from: number,
  to: number,
): string {
  let path = "";
  for (const event of events) {
    const { at, peer } = event;
    const lane = lanes.indexOf(peer);
    if (lane < 0 || toneOf(event) !== tone) continue;
    const x = ((at - from) / (to - from)) * width;
    path += `M${x.toFixed(1)},${lane * laneHeight + 4}v${laneHeight - 8}`;
  }
  return path;
}
