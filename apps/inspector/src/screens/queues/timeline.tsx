import { useSignal } from "@preact/signals";
import { formatDuration } from "mosaik/internal";
import { formatCount, formatDateTime } from "../../parts/format.ts";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { ValueText } from "../../parts/value-text.tsx";
import { clock } from "../../shell/app.ts";
import type { OutputOf } from "../../shell/server.ts";
import { DataStatus } from "../data/states.tsx";
import { FoldedError } from "./errors.tsx";
import { JobLink, type JobPlace, State } from "./links.tsx";

type Step = OutputOf<"job.steps">["steps"][number];

/** A longer result is folded. */
const resultLengthMax = 60;

/** The steps, waits, children and compensations of a workflow. */
export function Timeline(
  props: JobPlace & { readonly restarts: number; readonly endedAtMs: number | undefined },
) {
  const { queue, id, restarts, endedAtMs } = props;
  const start = useSignal(0);
  const earlier = useSignal(false);
  const read = useRead("job.steps", { queue, id, earlier: earlier.value, start: start.value });
  const { steps = [], total = 0, next } = read.value ?? {};
  /** Where the bar of a step ends. It grows for as long as the step waits. */
  const endOf = ({ state, startedAt, endedAt }: Step): number => {
    // Nothing tells when the job had ended before it was restarted.
    const abandonedAt = state === "abandoned" && !earlier.value ? endedAtMs : undefined;
    return Math.max(
      startedAt.getTime(),
      state === "waiting" ? clock.value : (endedAt?.getTime() ?? abandonedAt ?? 0),
    );
  };
  const fromMs = Math.min(...steps.map(({ startedAt }) => startedAt.getTime()));
  const toMs = Math.max(...steps.map(endOf));
  const place = (atMs: number): string =>
    `${(100 * (atMs - fromMs)) / Math.max(1, toMs - fromMs)}%`;
  const turnTo = (to: number) => (): void => {
    start.value = to;
  };
  return (
    <section class="part" aria-labelledby="timeline">
      <header class="part-head">
        <h2 id="timeline">Timeline</h2>
        {steps.length > 0 && (
          <small>
            {formatDuration(toMs - fromMs)} from {formatDateTime(fromMs)}
          </small>
        )}
        {restarts > 0 && (
          <label>
            <input
              type="checkbox"
              checked={earlier.value}
              onChange={({ currentTarget }) => {
                earlier.value = currentTarget.checked;
                start.value = 0;
              }}
            />{" "}
            Show the steps that restarts have discarded
          </label>
        )}
      </header>
      <DataStatus of={read} />
      <ol class="timeline" aria-labelledby="timeline">
        {steps.map((step, at) => (
          // Unreceived signals and discarded steps may share their names.
          <li key={`${at} ${step.name}`} class={`is-${step.state}`}>
            <span class="name">
              <SafeText text={step.name} max={256} /> <small>{step.kind}</small>
            </span>
            <State of={step.state} />
            <svg aria-hidden="true">
              <title>Started at {formatDateTime(step.startedAt)}</title>
              <line class="track" x1="0" x2="100%" y1="50%" y2="50%" />
              <line
                class="bar"
                x1={place(step.startedAt.getTime())}
                x2={place(endOf(step))}
                y1="50%"
                y2="50%"
              />
            </svg>
            <span class="took">{formatDuration(endOf(step) - step.startedAt.getTime())}</span>
            <Outcome step={step} />
          </li>
        ))}
      </ol>
      {total > steps.length && (
        <div class="pages">
          <button type="button" disabled={start.value === 0} onClick={turnTo(0)}>
            First steps
          </button>
          <span class="hint">
            {formatCount(start.value + 1)} to {formatCount(start.value + steps.length)} of{" "}
            {formatCount(total)}
          </span>
          <button type="button" disabled={next === undefined} onClick={turnTo(next ?? 0)}>
            Later steps
          </button>
        </div>
      )}
    </section>
  );
}

/** What a step waits for, and what has come of it. */
function Outcome({ step }: { readonly step: Step }) {
  const { name, attempts, dueAt, signals = [], child, result, error, unreadable } = step;
  return (
    <div class="outcome">
      {child !== undefined && <JobLink {...child} />}
      {signals.some((signal) => signal !== name) && (
        <span>
          signal <SafeText text={signals.join(" or ")} max={1_024} />
        </span>
      )}
      {dueAt !== undefined && <span>until {formatDateTime(dueAt)}</span>}
      {attempts > 1 && <span>{attempts} attempts</span>}
      {result !== undefined && <FoldedValue value={result} name={`result of ${name}`} />}
      {unreadable !== undefined && <span>The result cannot be read.</span>}
      {error !== undefined && <FoldedError chain={error} />}
    </div>
  );
}

/** A value in a list: one line, which unfolds if there is more. */
export function FoldedValue({ value, name }: Parameters<typeof ValueText>[0]) {
  const line = (
    <code>
      <SafeText text={value.text.replace(/\n */g, " ")} max={resultLengthMax} />
    </code>
  );
  if (value.text.length <= resultLengthMax) return line;
  return (
    <details>
      <summary>{line}</summary>
      <ValueText value={value} name={name} />
    </details>
  );
}
