import { clock } from "../shell/app.ts";
import { formatAge, formatDateTime, formatMoment } from "./format.ts";

/** A time with its age and zone: "3 min ago 2026-03-01 14:05:09 UTC+1". It is a dash if there is no time. */
export function Time({ at }: { readonly at: Date | number | undefined }) {
  if (at === undefined) return "–";
  return (
    <time class="time" dateTime={formatMoment(at)}>
      <span>{formatAge(at, clock.value)}</span> <small>{formatDateTime(at)}</small>
    </time>
  );
}
