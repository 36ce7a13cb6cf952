import { signal, useSignal } from "@preact/signals";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { formatCountOf } from "../../parts/format.ts";
import { go } from "../../shell/route.ts";
import { change, type InputOf, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import type { JobPlace } from "./links.tsx";

type Job = NonNullable<OutputOf<"job.get">>;

interface Props {
  readonly place: JobPlace;
  readonly job: Job;
}

const tooLate = "The job had already changed, so nothing was done.";

/** True if a job will not run again by itself. */
export function hasEnded({ state }: Job): boolean {
  return state === "completed" || state === "failed" || state === "cancelled";
}

/** The job that this page has retried last, unless it has discarded something since. */
const retried = signal<JobPlace | undefined>(undefined);

/** True if the last thing that this page has done to a job was to retry it. */
export function wasRetried({ queue, id }: JobPlace): boolean {
  return retried.value?.queue === queue && retried.value.id === id;
}

async function changeJob(place: JobPlace, kind: InputOf<"job.change">["change"]): Promise<string> {
  if (!(await change("job.change", { ...place, change: kind }))) return tooLate;
  if (kind === "retry") retried.value = place;
  return "";
}

async function discard(
  { place, job: { revision } }: Props,
  kind: InputOf<"job.discard">["change"],
  fromStep?: string,
): Promise<string> {
  if (!(await change("job.discard", { ...place, revision, change: kind, fromStep })))
    return tooLate;
  retried.value = undefined;
  return "";
}

/** The action that helps a job on and discards nothing, if its state has such an action. */
export function HelpJob({ place, job }: Props) {
  const { state, mustRestart, failingStep, stepCount } = job;
  if ((state === "failed" || state === "cancelled") && !mustRestart) {
    return (
      <ActionButton
        key="retry"
        label="Retry job"
        question={`The job will run again with all of its attempts.${stepCount > 0 ? " It keeps its completed steps." : ""}`}
        disabledBecause={whyReadOnly.value}
        run={() => changeJob(place, "retry")}
      />
    );
  }
  if (state !== "delayed" && state !== "declined" && !failingStep?.isRetrying) return null;
  return (
    <ActionButton
      key="promote"
      label="Run job now"
      question="The job will run as soon as a worker is free, instead of waiting for its time."
      disabledBecause={whyReadOnly.value}
      run={() => changeJob(place, "promote")}
    />
  );
}

/** The actions that discard something of a job. */
export function JobDangerZone({ place, job }: Props) {
  const { state, stepCount, compensating, restart, mustRestart } = job;
  if (compensating && !hasEnded(job)) return null;
  const remove = async (): Promise<string> => {
    const refusal = await discard({ place, job }, "remove");
    if (refusal === "") go("queues", { selected: place.queue, screenState: { tab: state } });
    return refusal;
  };
  const work = state === "running" ? "the work of its present run" : "its place in the queue";
  return (
    <DangerZone>
      {hasEnded(job) && state !== "completed" && (restart.count > 0 || mustRestart) && (
        <RestartJob place={place} job={job} />
      )}
      {hasEnded(job) ? (
        <ActionButton
          key="remove"
          label="Remove job"
          discards={`the job with its value, attempts and log${stepCount > 0 ? `, and its ${formatCountOf(stepCount, "step")}` : ""}`}
          disabledBecause={whyReadOnly.value}
          run={remove}
        />
      ) : (
        <ActionButton
          key="cancel"
          label="Cancel job"
          question={`The job goes on until you confirm, and is cancelled wherever it is by then.${job.hasSuccessor ? " The replacement that waits for it is discarded too." : ""}`}
          discards={
            stepCount > 0
              ? "its open waits, its unfinished children and the work of every step that has a compensation"
              : work
          }
          disabledBecause={whyReadOnly.value}
          run={() => discard({ place, job }, "cancel")}
        />
      )}
    </DangerZone>
  );
}

/** Starts a workflow over, from its beginning or from a step. */
function RestartJob({ place, job }: Props) {
  const { restart, mustRestart } = job;
  const chosen = useSignal("");
  const at = mustRestart ? -1 : restart.points.indexOf(chosen.value);
  const fromStep = at < 0 ? undefined : chosen.value;
  const names = restart.points.slice(Math.max(0, at));
  const count = at < 0 ? restart.count : names.length;
  const listed = sanitize(`${count > names.length ? "…, " : ""}${names.join(", ")}`, 200);
  return (
    <ActionButton
      label="Restart job"
      question="The discarded steps run again with new idempotency keys, so a payment among them is made again."
      discards={count === 0 ? "its progress" : `${formatCountOf(count, "step")}: ${listed}`}
      disabledBecause={whyReadOnly.value}
      run={() => discard({ place, job }, "restart", fromStep)}
    >
      {!mustRestart && (
        <select
          aria-label="Restart from"
          value={chosen.value}
          onChange={({ currentTarget }) => {
            chosen.value = currentTarget.value;
          }}
        >
          <option value="">From the beginning</option>
          {restart.points.map((name) => (
            <option key={name} value={name}>
              From {sanitize(name, 30)}
            </option>
          ))}
        </select>
      )}
    </ActionButton>
  );
}
