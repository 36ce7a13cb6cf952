import { SignalJobAction, StepsSection, type TimelineRow } from "@mosaik/store";
import { useSignal } from "@preact/signals";
import { formatSpan } from "mosaik/internal";
import { useEffect } from "preact/hooks";
import { sanitize } from "../model/sanitize.ts";
import { ActionButton } from "../parts/action-button.tsx";
import { Field } from "../parts/field.tsx";
import { formatDateTime } from "../parts/format.ts";
import { Pager } from "../parts/pager.tsx";
import { Link } from "../parts/peer.tsx";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText, TextLines } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";

/** A job, and the data node that it is read from and changed through. */
export interface JobPlace {
  readonly queue: string;
  readonly id: string;
  readonly peer: string;
}

/** A link to a job in any queue. */
export function JobLink({ queue, id }: { readonly queue: string; readonly id: string }) {
  return (
    <Link screen="queues" to={{ selected: queue, screenState: { job: id } }}>
      <SafeText text={id} max={80} /> in <SafeText text={queue} max={60} />
    </Link>
  );
}

/** The steps, waits and children of a workflow, and a form to signal it. A job without steps shows nothing. */
export function JobTimeline({
  queue,
  id,
  peer,
  hasEnded,
}: JobPlace & { readonly hasEnded: boolean }) {
  const start = useSignal("");
  const section = useSection(peer, StepsSection, { queue, id, start: start.value }, 1_000);
  if (section.state === "waiting") return null;
  if (section.state !== "ready") return <SectionStatus section={section} />;
  const { steps, total, next, nowMs, awaitedSignal = "", keptSignals } = section.value;
  if (total === 0) return null;
  const fromMs = Math.min(...steps.map(({ startedAtMs }) => startedAtMs));
  const toMs = Math.max(...steps.map((step) => endOf(step, nowMs)));
  const place = (atMs: number): string =>
    `${(100 * (atMs - fromMs)) / Math.max(1, toMs - fromMs)}%`;
  return (
    <div class="stack">
      <div>
        <h3 id="timeline">Timeline</h3>
        <ol class="timeline" aria-labelledby="timeline">
          {steps.map((step) => (
            <li key={`${step.kind} ${step.name}`} class={step.state}>
              <span class="name">
                <SafeText text={step.name} max={256} /> <span class="badge">{step.kind}</span>
              </span>
              <span class="standing">{step.state}</span>
              <svg aria-hidden="true">
                <title>Started at {formatDateTime(step.startedAtMs)}</title>
                <line class="track" x1="0" x2="100%" y1="50%" y2="50%" />
                <line
                  class="bar"
                  x1={place(step.startedAtMs)}
                  x2={place(endOf(step, nowMs))}
                  y1="50%"
                  y2="50%"
                />
              </svg>
              <span class="took">{formatDuration(endOf(step, nowMs) - step.startedAtMs)}</span>
              <Outcome step={step} />
            </li>
          ))}
        </ol>
        <p class="hint">
          From {formatDateTime(fromMs)} to {formatDateTime(toMs)}.
          {keptSignals > 0 && ` Signals received but not yet awaited: ${keptSignals}.`}
        </p>
        {total > steps.length && (
          <Pager shown={steps.length} total={total} start={start} next={next} />
        )}
      </div>
      {!hasEnded && <SignalForm queue={queue} id={id} peer={peer} awaited={awaitedSignal} />}
    </div>
  );
}

/** Where the bar of a step ends. It grows for as long as the step is open. */
function endOf({ startedAtMs, endedAtMs }: TimelineRow, nowMs: number): number {
  return Math.max(startedAtMs, endedAtMs ?? nowMs);
}

function formatDuration(ms: number): string {
  return ms < 1_000 ? `${ms} ms` : formatSpan(ms);
}

/** What a step waits for, and what has come of it. */
function Outcome({ step }: { readonly step: TimelineRow }) {
  const { attempts, untilMs, signal, child, result, shown, error } = step;
  const [message = "", ...stack] = error?.split("\n") ?? [];
  return (
    <div class="outcome">
      {child !== undefined && <JobLink {...child} />}
      {signal !== undefined && signal !== step.name && (
        <span>
          signal <SafeText text={signal} max={256} />
        </span>
      )}
      {untilMs !== undefined && <span>until {formatDateTime(untilMs)}</span>}
      {attempts > 1 && <span>{attempts} attempts</span>}
      {result !== undefined && (
        <code>
          <SafeText text={result} max={4_096} />
        </code>
      )}
      {shown === "cut" && <span>(shortened)</span>}
      {shown === "opaque" && <span>The result cannot be shown as text.</span>}
      {error !== undefined && stack.length === 0 && (
        <span class="problem">
          <SafeText text={message} max={4_096} />
        </span>
      )}
      {stack.length > 0 && (
        <details>
          <summary class="problem">
            <SafeText text={message} max={4_096} />
          </summary>
          <TextLines text={stack.join("\n")} />
        </details>
      )}
    </div>
  );
}

/** Sends a signal. It starts with the name of the signal that the workflow is waiting for. */
function SignalForm({ queue, id, peer, awaited }: JobPlace & { readonly awaited: string }) {
  const name = useSignal(awaited);
  useEffect(() => {
    if (awaited !== "") name.value = awaited;
  }, [awaited]);
  const value = useSignal("");
  return (
    <div class="act">
      <Field label="Signal" text={name} />
      <Field label="Value as JSON" text={value} class="json" />
      <ActionButton
        peer={peer}
        action={SignalJobAction}
        input={() => ({
          queue,
          id,
          signal: name.value,
          ...(value.value !== "" && { value: value.value }),
        })}
        label="Send signal"
        question={`The job will get the signal "${sanitize(name.value, 60)}". This cannot be undone. Continue?`}
        describe={({ isSent }) => (isSent ? "sent" : "the job had already ended")}
      />
    </div>
  );
}
