import {
  type JobReport,
  RestartJobAction,
  SignalJobAction,
  StepsSection,
  type TimelineRow,
} from "@mosaik/store";
import { useSignal } from "@preact/signals";
import { formatSpan } from "mosaik/internal";
import { useEffect } from "preact/hooks";
import { sanitize } from "../model/sanitize.ts";
import { Field } from "../parts/field.tsx";
import { formatDateTime } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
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

/** The steps, waits and children of a workflow, and the forms to signal and to restart it. A job without steps shows nothing. */
export function JobTimeline({
  queue,
  id,
  peer,
  job,
  hasEnded,
}: JobPlace & { readonly job: JobReport; readonly hasEnded: boolean }) {
  const start = useSignal("");
  const earlier = useSignal(false);
  const query = { queue, id, earlier: earlier.value, start: start.value };
  const section = useSection(peer, StepsSection, query, 1_000);
  if (section.state === "waiting") return null;
  if (section.state !== "ready") return <SectionStatus section={section} />;
  const { steps, total, next, nowMs, awaitedSignal = "", keptSignals, restarts } = section.value;
  if (total === 0 && restarts === 0 && !job.mustRestart) return null;
  const fromMs = Math.min(...steps.map(({ startedAtMs }) => startedAtMs));
  const toMs = Math.max(...steps.map((step) => endOf(step, nowMs)));
  const place = (atMs: number): string =>
    `${(100 * (atMs - fromMs)) / Math.max(1, toMs - fromMs)}%`;
  return (
    <div class="stack">
      <div>
        <h3 id="timeline">Timeline</h3>
        {restarts > 0 && (
          <label>
            <input
              type="checkbox"
              checked={earlier.value}
              onChange={({ currentTarget }) => {
                earlier.value = currentTarget.checked;
                start.value = "";
              }}
            />{" "}
            Show the steps that restarts have discarded
          </label>
        )}
        <ol class="timeline" aria-labelledby="timeline">
          {steps.map((step, at) => (
            // Unreceived signals and discarded steps may share their names.
            <li key={`${at} ${step.name}`} class={step.state}>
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
          {steps.length > 0 && `From ${formatDateTime(fromMs)} to ${formatDateTime(toMs)}.`}
          {keptSignals > 0 && ` Signals that no wait has received: ${keptSignals}.`}
        </p>
        {total > steps.length && (
          <Pager shown={steps.length} total={total} start={start} next={next} />
        )}
      </div>
      {!hasEnded && <SignalForm queue={queue} id={id} peer={peer} awaited={awaitedSignal} />}
      {hasEnded && job.state !== "completed" && !earlier.value && (
        <RestartForm
          queue={queue}
          id={id}
          peer={peer}
          steps={steps}
          isPaged={total > steps.length}
        />
      )}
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
  const { attempts, untilMs, signals = [], child, result, shown, error } = step;
  const [message = "", ...stack] = error?.split("\n") ?? [];
  return (
    <div class="outcome">
      {child !== undefined && <JobLink {...child} />}
      {signals.some((signal) => signal !== step.name) && (
        <span>
          signal <SafeText text={signals.join(" or ")} max={1_024} />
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
      <NodeActionButton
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

/** Starts a workflow over, from its beginning or from one of the steps that the timeline shows. */
function RestartForm(
  props: JobPlace & { readonly steps: readonly TimelineRow[]; readonly isPaged: boolean },
) {
  const { queue, id, peer, steps, isPaged } = props;
  const fromStep = useSignal("");
  // A signal that no wait has received is not discarded.
  const names = steps
    .filter(
      ({ kind, state }) => kind !== "signal" || (state !== "unreceived" && state !== "failed"),
    )
    .map(({ name }) => name);
  const at = names.indexOf(fromStep.value);
  const discarded = sanitize(names.slice(Math.max(0, at)).join(", "), 300);
  return (
    <div class="act">
      <label>
        Restart from{" "}
        <select
          value={fromStep.value}
          onChange={({ currentTarget }) => {
            fromStep.value = currentTarget.value;
          }}
        >
          <option value="">the beginning</option>
          {names.map((name) => (
            <option key={name} value={name}>
              {sanitize(name, 30)}
            </option>
          ))}
        </select>
      </label>
      <NodeActionButton
        peer={peer}
        action={RestartJobAction}
        input={() => ({ queue, id, ...(at >= 0 && { fromStep: fromStep.value }) })}
        label="Restart job"
        discards="the results of these steps"
        question={
          `These steps will be discarded: ${discarded}${isPaged ? `, and those on ${at < 0 ? "the other" : "later"} pages` : ""}. ` +
          "They will run again with new idempotency keys, so a payment among them is made again. Continue?"
        }
        describe={({ refusal }) => refusal?.message ?? "restarted"}
      />
    </div>
  );
}
