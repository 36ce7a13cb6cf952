import { ChangeQueueAction, type JobReport, JobsSection } from "@mosaik/store";
import { useEffect, useRef } from "preact/hooks";
import { formatDateTime } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText, TextLines } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { JobLink, type JobPlace, JobTimeline } from "./job-timeline.tsx";

const endStates = ["completed", "failed", "cancelled"] as const;

/** What can be done to a job, and in which of its states. */
const changes = [
  {
    change: "retry",
    states: ["failed", "cancelled"],
    label: "Retry job",
    question:
      "The job will get a fresh set of attempts. A workflow keeps its completed steps. Continue?",
  },
  {
    change: "promote",
    states: ["delayed", "declined"],
    label: "Start job now",
    question: "The job will start as soon as a worker is free. Continue?",
  },
  {
    change: "cancel",
    states: ["waiting", "delayed", "running", "sleeping", "declined"],
    label: "Cancel job",
    question:
      "The job will be cancelled, and aborted if it is running. A workflow also cancels its children and runs its compensations. Continue?",
  },
  {
    change: "remove",
    states: endStates,
    label: "Remove job",
    question: "The job will be removed with its errors. This cannot be undone. Continue?",
  },
] as const;

/** One job with its timeline, its value, its result and the errors of its runs. */
export function JobDetail({ queue, id, peer }: JobPlace) {
  const heading = useRef<HTMLHeadingElement>(null);
  const section = useSection(peer, JobsSection, { queue, id }, 1_000);
  const [job] = section.state === "ready" ? section.value.jobs : [];
  const isKnown = section.state !== "waiting";
  useEffect(() => {
    // The job stands below the list of jobs, which may fill the window.
    if (isKnown) heading.current?.scrollIntoView({ block: "start" });
  }, [isKnown]);
  return (
    <section class="stack" aria-labelledby="job">
      <h2 id="job" ref={heading}>
        Job <SafeText text={id} max={256} />
      </h2>
      <SectionStatus section={section} />
      {section.state === "ready" && job === undefined && (
        <p class="hint">The queue no longer has this job.</p>
      )}
      {job !== undefined && (
        <>
          <Summary job={job} />
          <div class="act">
            {changes
              .filter(({ states }) => states.some((state) => state === job.state))
              .filter(({ change }) => change !== "retry" || !job.mustRestart)
              .map(({ change, label, question }) => (
                <NodeActionButton
                  key={change}
                  peer={peer}
                  action={ChangeQueueAction}
                  input={() => ({ queue, change, ids: [id] })}
                  label={label}
                  question={question}
                  describe={({ changed }) =>
                    changed === 1 ? "done" : "the job had already changed"
                  }
                />
              ))}
          </div>
          <JobTimeline
            queue={queue}
            id={id}
            peer={peer}
            job={job}
            hasEnded={endStates.some((state) => state === job.state)}
          />
          <Contents job={job} />
        </>
      )}
    </section>
  );
}

function Summary({ job }: { readonly job: JobReport }) {
  const { state, atMs, priority, attempt, key, parent, endingAs } = job;
  return (
    <p>
      It is {state} {state === "delayed" ? "until" : "since"} {formatDateTime(atMs)}. Priority:{" "}
      {priority}. Runs: {attempt}.
      {endingAs !== undefined && ` It is running its compensations, and will then be ${endingAs}.`}
      {job.mustRestart &&
        " It cannot be retried, because its steps were undone or discarded. It can only be restarted."}
      {key !== undefined && (
        <>
          {" "}
          Key: <SafeText text={key} max={256} />.
        </>
      )}
      {parent !== undefined && (
        <>
          {" "}
          Its parent is <JobLink {...parent} />.
        </>
      )}
    </p>
  );
}

function Contents({ job }: { readonly job: JobReport }) {
  const { state, value = "–", output, errors = [], declineReason } = job;
  return (
    <>
      {declineReason !== undefined && <Block title="Why it was declined" text={declineReason} />}
      <Block title="Value" text={value} />
      {output !== undefined && (
        <Block title={state === "completed" ? "Result" : "Progress"} text={output} />
      )}
      {errors.toReversed().map((failed) => (
        <Block
          key={failed.attempt}
          title={`Attempt ${failed.attempt}, ${formatDateTime(failed.atMs)}`}
          text={failed.error}
        />
      ))}
    </>
  );
}

function Block({ title, text }: { readonly title: string; readonly text: string }) {
  return (
    <div>
      <h3>{title}</h3>
      <TextLines text={text} />
    </div>
  );
}
