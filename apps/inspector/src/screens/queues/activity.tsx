import { useSignal } from "@preact/signals";
import { formatSpan } from "mosaik/internal";
import { formatCount, formatCountOf, formatTick, formatZone } from "../../parts/format.ts";
import { route, setScreenState } from "../../shell/route.ts";
import type { OutputOf } from "../../shell/server.ts";
import "../../styles/queues.css";

/** What a queue has done lately. */
export type Activity = OutputOf<"queue.get">["activity"];
type Bar = Activity["bars"][number];

const periods = [
  { id: "", minutes: 60, name: "Last hour" },
  { id: "6h", minutes: 360, name: "Last 6 hours" },
  { id: "24h", minutes: 1_440, name: "Last 24 hours" },
] as const;

/** The period that the charts cover. It is part of the address. */
export function chosenPeriod(): (typeof periods)[number] {
  return periods.find(({ id }) => id === route.value.screenState["period"]) ?? periods[0];
}

/** Chooses the period of the charts. */
export function PeriodSelect() {
  return (
    <select
      aria-label="Period of the charts"
      value={chosenPeriod().id}
      onChange={({ currentTarget }) => setScreenState("period", currentTarget.value, "replace")}
    >
      {periods.map(({ id, name }) => (
        <option key={id} value={id}>
          {name}
        </option>
      ))}
    </select>
  );
}

/** Throughput, backlog, the age of the oldest job and failures over time, for some queues together. */
export function ActivityCharts(props: {
  readonly queues: readonly {
    readonly counts: { readonly waiting: number; readonly running: number };
    readonly oldestWaitingMs: number;
    readonly activity: Activity | undefined;
  }[];
}) {
  const { queues } = props;
  const activities = queues.flatMap(({ activity }) => activity ?? []);
  const bars = mergeBars(activities);
  const pointed = useSignal<number | undefined>(undefined);
  const bar = pointed.value === undefined ? undefined : bars[pointed.value];
  const total = (field: keyof Bar): number => sum(bars.map((each) => each[field]));
  const oldestMs =
    bar?.oldestWaitingMs ?? Math.max(0, ...queues.map((each) => each.oldestWaitingMs));
  const charts = [
    {
      title: "Throughput",
      field: "completed",
      figure: formatCount(bar?.completed ?? sum(activities.map((each) => each.completedPerMinute))),
      unit: bar === undefined ? "per minute" : "completed",
      note: `${formatCount(total("completed"))} completed`,
    },
    {
      title: "Backlog",
      field: "waiting",
      figure: formatCount(bar?.waiting ?? sum(queues.map(({ counts }) => counts.waiting))),
      unit: "waiting",
      note: `${formatCount(sum(queues.map(({ counts }) => counts.running)))} running`,
    },
    {
      title: "Oldest waiting job",
      field: "oldestWaitingMs",
      figure: formatSpan(oldestMs),
      unit: "",
      note: `peak ${formatSpan(Math.max(0, ...bars.map((each) => each.oldestWaitingMs)))}`,
    },
    {
      title: "Failures",
      field: "failedAttempts",
      figure: formatCount(bar?.failedAttempts ?? total("failedAttempts")),
      unit: "failed attempts",
      note: `${formatCount(bar?.failed ?? total("failed"))} for good`,
    },
  ] as const;
  const point = ({ currentTarget, clientX }: PointerEvent & { currentTarget: Element }): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    pointed.value = Math.floor(((clientX - left) / width) * bars.length);
  };
  const unpoint = (): void => {
    pointed.value = undefined;
  };
  return (
    <div class="activity">
      {charts.map(({ title, field, figure, unit, note }) => {
        const values = bars.map((each) => each[field]);
        const highest = Math.max(1, ...values);
        return (
          <figure key={title} class={field}>
            <figcaption>
              <span>{title}</span> <small>{note}</small>
            </figcaption>
            <p>
              <strong>{figure}</strong> <small>{unit}</small>
            </p>
            <svg
              viewBox={`0 0 ${bars.length || 1} 1`}
              preserveAspectRatio="none"
              role="img"
              aria-label={`${title} over time: ${note}`}
              onPointerMove={point}
              onPointerLeave={unpoint}
            >
              {bar && <rect class="pointed" x={pointed.value} width="1" height="1" />}
              <path d={pathOfBars(values, highest)} />
              {field === "failedAttempts" && (
                <path
                  class="dead"
                  d={pathOfBars(
                    bars.map(({ failed }) => failed),
                    highest,
                  )}
                />
              )}
            </svg>
            <p class="axis">
              <small>{formatMinute((bar ?? bars[0])?.atMs)}</small>
              <small>{bar === undefined && "now"}</small>
            </p>
          </figure>
        );
      })}
      {activities.length < queues.length && (
        <p class="hint">
          The charts cover {activities.length} of {formatCountOf(queues.length, "queue")}.
        </p>
      )}
    </div>
  );
}

/** The outline of bars that are one unit apart and at most one unit high. A value above 0 is never too low to be seen. */
export function pathOfBars(values: readonly number[], highest: number): string {
  return values
    .map((value, at) => {
      const height = Math.min(1, Math.max(0.04, value / highest)).toFixed(3);
      return value > 0 ? `M${at + 0.12},1v-${height}h0.76V1z` : "";
    })
    .join("");
}

function formatMinute(atMs: number | undefined): string {
  if (atMs === undefined) return "";
  const day = new Date(atMs).toDateString() === new Date().toDateString() ? "" : "yesterday ";
  return `${day}${formatTick(atMs).slice(0, 5)} ${formatZone(atMs)}`;
}

function mergeBars([first, ...others]: readonly Activity[]): Bar[] {
  return (first?.bars ?? []).map((bar, at) => {
    const all = [bar, ...others.flatMap(({ bars }) => bars[at] ?? [])];
    return {
      atMs: bar.atMs,
      completed: sum(all.map(({ completed }) => completed)),
      failedAttempts: sum(all.map(({ failedAttempts }) => failedAttempts)),
      failed: sum(all.map(({ failed }) => failed)),
      waiting: sum(all.map(({ waiting }) => waiting)),
      oldestWaitingMs: Math.max(...all.map(({ oldestWaitingMs }) => oldestWaitingMs)),
    };
  });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}
