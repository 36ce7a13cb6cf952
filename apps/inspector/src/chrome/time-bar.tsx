import { formatClock, formatMoment } from "../parts/format.ts";
import { clock, live, playing, source, span } from "../shell/app.ts";
import { pause, play } from "../shell/playback.ts";
import { route, updateRoute } from "../shell/route.ts";

/** Counts events in equal parts of a time span. */
function density(
  moments: readonly { readonly at: number }[],
  from: number,
  to: number,
  parts: number,
): number[] {
  const counts = new Array<number>(parts).fill(0);
  if (to <= from) return counts;
  for (const { at } of moments) {
    if (at < from || at > to) continue;
    const part = Math.min(parts - 1, Math.floor(((at - from) / (to - from)) * parts));
    counts[part] = (counts[part] ?? 0) + 1;
  }
  return counts;
}

const bars = 120;

/** The time bar: a slider over the recorded time, playback, and a button back to live. */
export function TimeBar() {
  if (source.value.kind === "none") return null;
  const { from, to } = span.value;
  const { at } = route.value;
  const end = source.value.kind === "network" ? Math.max(to, clock.value) : to;
  const shown = at ?? end;
  const events = live.value.events;
  const counts = density(events, from, end, bars);
  const most = Math.max(1, ...counts);
  const jump = (way: 1 | -1): void => {
    const next =
      way === 1
        ? events.find((event) => event.at > shown)
        : events.findLast((event) => event.at < shown);
    if (next !== undefined) updateRoute({ at: next.at }, "replace");
  };
  return (
    <footer class={`time ${at === undefined ? "" : "past"}`}>
      {at === undefined ? (
        <span class="now">{source.value.kind === "network" ? "Live" : "End"}</span>
      ) : (
        <button type="button" class="primary" onClick={() => updateRoute({ at: undefined })}>
          {source.value.kind === "network" ? "Back to live" : "Jump to the end"}
        </button>
      )}
      <button
        type="button"
        class="quiet"
        aria-label={playing.value ? "Pause playback" : "Play"}
        onClick={playing.value ? pause : play}
      >
        <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
          <path d={playing.value ? "M4 3h3v10H4zM9 3h3v10H9z" : "M4.5 2.5v11l8.5-5.5z"} />
        </svg>
      </button>
      <button type="button" class="quiet" aria-label="Previous event" onClick={() => jump(-1)}>
        ‹
      </button>
      <div class="track">
        <svg viewBox={`0 0 ${bars} 20`} preserveAspectRatio="none" aria-hidden="true">
          {counts.map((count, place) =>
            count === 0 ? null : (
              <rect
                key={place}
                x={place + 0.15}
                width={0.7}
                y={20 - Math.max(2, (20 * Math.sqrt(count)) / Math.sqrt(most))}
                height={20}
              />
            ),
          )}
        </svg>
        <input
          type="range"
          aria-label="Moment"
          aria-valuetext={at === undefined ? "live" : formatClock(at)}
          min={from}
          max={Math.max(end, from + 1)}
          step={100}
          value={shown}
          onInput={(event) => updateRoute({ at: Number(event.currentTarget.value) }, "replace")}
        />
      </div>
      <button type="button" class="quiet" aria-label="Next event" onClick={() => jump(1)}>
        ›
      </button>
      <time dateTime={formatMoment(shown || 0)}>{formatClock(shown)}</time>
      {at !== undefined && (
        <span class="banner" role="status">
          Past state
        </span>
      )}
    </footer>
  );
}
