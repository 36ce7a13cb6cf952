import { parseGroupName } from "@mosaik/store/internal";
import { useSignal } from "@preact/signals";
import { formatDuration, isErrorOutdated } from "mosaik/internal";
import { sanitize } from "../../model/sanitize.ts";
import { formatClock, formatCount, formatCountOf } from "../../parts/format.ts";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { useRead } from "../../parts/use-read.ts";
import { ValueText } from "../../parts/value-text.tsx";
import type { OutputOf } from "../../shell/server.ts";
import { DataStatus } from "../data/states.tsx";
import { ErrorView, FoldedError, Message } from "./errors.tsx";
import { HelpJob, hasEnded, JobDangerZone, wasRetried } from "./job-actions.tsx";
import { JobLink, type JobPlace, QueueLink, State } from "./links.tsx";
import { ListLink } from "./queue.tsx";
import { Signals } from "./signals.tsx";
import { Timeline } from "./timeline.tsx";
import { Waits } from "./waits.tsx";

type Job = NonNullable<OutputOf<"job.get">>;

/** One job: why it has failed, and then its timeline, attempts, log, value and signals. */
export function JobScreen(place: JobPlace) {
  const { queue, id } = place;
  const read = useRead("job.get", { queue, id }, { everyMs: 1_000 });
  const job = read.value;
  return (
    <ScreenFrame
      title={sanitize(id, 256)}
      path={[<ListLink key="list" queue={queue} />, <QueueLink key="queue" queue={queue} />]}
      badge={
        job && (
          <span role="status" data-testid="state">
            <State of={job.state} />
          </span>
        )
      }
      tools={job && <HelpJob place={place} job={job} />}
    >
      <DataStatus of={read} />
      {job === null && <Missing {...place} />}
      {job && (
        <>
          <Facts queue={queue} job={job} />
          <Why job={job} />
          {job.endingAs !== undefined && (
            <p class="notice warning">
              It is running its compensations, and will then be {job.endingAs}.
            </p>
          )}
          {job.unreadable !== undefined && <p class="notice">Note that {job.unreadable}</p>}
          {job.mustRestart && (
            <p class="notice">
              It cannot be retried, because its steps were undone or discarded. It can only be
              restarted.
            </p>
          )}
          {(job.stepCount > 0 || job.restarts !== undefined) && (
            <Timeline
              {...place}
              restarts={job.restarts ?? 0}
              endedAtMs={hasEnded(job) ? job.at.getTime() : undefined}
            />
          )}
          <div class="job-columns">
            <div class="stack">
              <Attempts attempts={job.attempts} />
              <Log log={job.log} />
            </div>
            <div class="stack">
              <Value place={place} job={job} part="value" title="Value" />
              <Value place={place} job={job} part="progress" title="Progress" />
              <Value place={place} job={job} part="result" title="Result" />
              <Signals
                place={place}
                job={job}
                isOpen={!hasEnded(job) && !job.compensating && parseGroupName(queue) === undefined}
              />
            </div>
          </div>
          <JobDangerZone place={place} job={job} />
        </>
      )}
    </ScreenFrame>
  );
}

/** Why there is no job to show. A consumer group forgets an event as soon as it has handled it. */
function Missing(place: JobPlace) {
  if (parseGroupName(place.queue) === undefined) {
    return (
      <Empty title="The queue has no such job">
        It was never added, or it has been removed by hand or by the retention.
      </Empty>
    );
  }
  if (wasRetried(place)) {
    return (
      <Empty title="The event was handled">
        It is no longer a dead letter, and a consumer group keeps no record of a handled event.
      </Empty>
    );
  }
  return (
    <Empty title="The group does not hold this event">
      It was handled, skipped or discarded, or its turn has not come yet.
    </Empty>
  );
}

function Facts({ queue, job }: { readonly queue: string; readonly job: Job }) {
  const { state, at, key, priority, parent, restarts, postponements } = job;
  const facts = [
    ["Added", <Time key="added" at={job.addedAt} />],
    [state === "delayed" ? "Due" : hasEnded(job) ? "Ended" : "Since", <Time key="time" at={at} />],
    ["Waits for", job.waiting && <Waits key="waits" of={job.waiting} />],
    [
      "Key",
      key !== undefined && (
        <QueueLink key="key" queue={queue} show={{ key }}>
          <SafeText text={key} max={256} />
        </QueueLink>
      ),
    ],
    ["Parent", parent !== undefined && <JobLink key="parent" {...parent} />],
    ["Priority", priority !== 0 && formatCount(priority)],
    ["Postponed", postponements > 0 && formatCountOf(postponements, "time")],
    ["Restarted", restarts !== undefined && formatCountOf(restarts, "time")],
  ] as const;
  return (
    <dl class="job-facts">
      {facts.map(
        ([name, fact]) =>
          fact && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{fact}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** Why a job has failed or does not get on. The old errors of a completed, cancelled or restarted job are only among its attempts. */
function Why({ job }: { readonly job: Job }) {
  const { state, error, declineReason, failingStep, attempts } = job;
  if (declineReason !== undefined) {
    return (
      <section class="why-failed is-declined" aria-labelledby="why">
        <h2 id="why">Why no worker can run it</h2>
        <Message text={declineReason} />
      </section>
    );
  }
  if (error === undefined || state === "completed" || state === "cancelled") return null;
  if (isErrorOutdated(job) && !failingStep?.isRetrying) return null;
  const worker = attempts.findLast((attempt) => failingStep?.isRetrying || attempt.error)?.worker;
  return (
    <section
      class={`why-failed ${state === "failed" ? "is-failed" : "is-retrying"}`}
      aria-labelledby="why"
    >
      <header class="part-head">
        <h2 id="why">{state === "failed" ? "Why it failed" : "Why its last attempt failed"}</h2>
        <small>
          {failingStep !== undefined && (
            <>
              in the step{" "}
              <strong>
                <SafeText text={failingStep.name} max={100} />
              </strong>{" "}
            </>
          )}
          {worker !== undefined && (
            <>
              on{" "}
              <strong>
                <SafeText text={worker} />
              </strong>
            </>
          )}
        </small>
      </header>
      <ErrorView chain={error} />
      {failingStep?.child !== undefined && (
        <p>
          The failure began in its child <JobLink {...failingStep.child} />.
        </p>
      )}
    </section>
  );
}

function Attempts({ attempts }: Pick<Job, "attempts">) {
  const firstKept = attempts[0]?.attempt ?? 1;
  return (
    <section class="card part" aria-labelledby="attempts">
      <h2 id="attempts">Attempts</h2>
      {attempts.length === 0 && <p class="hint">No attempt has been recorded.</p>}
      <ol class="attempts" aria-labelledby="attempts">
        {attempts.toReversed().map(({ attempt, outcome, worker, startedAt, endedAt, error }) => (
          <li key={`${attempt} ${startedAt?.getTime()} ${outcome}`}>
            <strong>#{attempt}</strong>
            <State of={outcome} />
            <span>
              {worker === undefined ? "without a run" : <SafeText text={worker} />}{" "}
              {startedAt !== undefined && endedAt !== undefined && (
                <small>in {formatDuration(endedAt.getTime() - startedAt.getTime())}</small>
              )}
            </span>
            <Time at={startedAt ?? endedAt} />
            {error !== undefined && <FoldedError chain={error} />}
          </li>
        ))}
      </ol>
      {firstKept > 1 && <p class="hint">Earlier attempts are not kept.</p>}
    </section>
  );
}

function Log({ log: { lines, dropped } }: Pick<Job, "log">) {
  if (lines.length === 0) return null;
  return (
    <section class="card part" aria-labelledby="log">
      <h2 id="log">Log</h2>
      {dropped > 0 && (
        <p class="hint">{formatCountOf(dropped, "line")} did not fit into the log.</p>
      )}
      <ol class="job-log" aria-labelledby="log" tabIndex={0}>
        {lines.map(({ at, attempt, text }, index) => (
          <li
            key={index}
            class={index > 0 && lines[index - 1]?.attempt !== attempt ? "next-attempt" : undefined}
          >
            <small>
              #{attempt} {formatClock(at)}
            </small>
            <Message text={text} />
          </li>
        ))}
      </ol>
    </section>
  );
}

function Value(props: {
  readonly place: JobPlace;
  readonly job: Job;
  readonly part: "value" | "progress" | "result";
  readonly title: string;
}) {
  const { place, job, part, title } = props;
  const wantsAll = useSignal(false);
  const shown = job[part];
  const isOn = wantsAll.value && shown?.isCut === true;
  // Only the progress changes while the job is shown.
  const everyMs = part === "progress" ? 2_000 : Number.POSITIVE_INFINITY;
  const whole = useRead("job.value", { ...place, part }, { isOn, everyMs });
  const showAll = (): void => {
    wantsAll.value = true;
  };
  if (shown === undefined) return null;
  return (
    <section class="card part" aria-labelledby={part}>
      <h2 id={part}>{title}</h2>
      {isOn && <DataStatus of={whole} />}
      <ValueText value={(isOn && whole.value) || shown} name={part} onMore={showAll} />
    </section>
  );
}
