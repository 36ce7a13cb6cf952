import { describeEvent, describeReporters, type EventGroup } from "../model/event-groups.ts";
import { nameLengths } from "../model/identity.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { view } from "../shell/app.ts";
import { formatClock, formatMoment } from "./format.ts";
import { PeerLink } from "./peer.tsx";

/** A list of events with time, peer and description. */
export function EventList({
  eventGroups,
  snapshot,
  label,
}: {
  readonly eventGroups: readonly EventGroup[];
  readonly snapshot: Snapshot;
  readonly label: string;
}) {
  const { groups } = view.value;
  return (
    <ol class="events" aria-label={label}>
      {eventGroups.map((group) => (
        <li
          key={`${group.event.peer} ${group.event.sequence} ${group.event.at}`}
          class={`tone-${group.tone}`}
        >
          <time dateTime={formatMoment(group.event.at)} title={formatMoment(group.event.at)}>
            {formatClock(group.event.at)}
          </time>
          <PeerLink id={group.subject} snapshot={snapshot} max={nameLengths.narrow} />
          <span class="what">
            {describeEvent(group, snapshot, groups)}
            <small>{describeReporters(group)}</small>
          </span>
        </li>
      ))}
    </ol>
  );
}
