import { ChangeQueueAction, type JobReport, JobsSection } from "@mosaik/keyspace";
import { ActionButton } from "../parts/action-button.tsx";
import { formatDateTime } from "../parts/format.ts";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";

/** What can be done to a job, and in which of its states. */
const changes = [
  {
    change: "retry",
    states: ["failed", "cancelled"],
    label: "Retry job",
    question: "The job will run again, with all its attempts. Continue?",
  },
  {
    change: "promote",
    states: ["delayed"],
    label: "Start job now",
    question: "The job will start as soon as a worker is free. Continue?",
  },
  {
    change: "cancel",
    states: ["waiting", "delayed", "running"],
    label: "Cancel job",
    question: "The job will be cancelled, and aborted if it is running. Continue?",
  },
  {
    change: "remove",
    states: ["completed", "failed", "cancelled"],
    label: "Remove job",
    question: "The job will be removed with its errors. This cannot be undone. Continue?",
  },
] as const;

/** One job with its value, its result and the errors of its runs. */
export function JobDetail({
  queue,
  id,
  peer,
}: {
  readonly queue: string;
  readonly id: string;
  readonly peer: string;
}) {
  const section = useSection(peer, JobsSection, { queue, id }, 1_000);
  const [job] = section.state === "ready" ? section.value.jobs : [];
  return (
    <section class="stack" aria-labelledby="job">
      <h2 id="job">
        Job <SafeText text={id} max={256} />
      </h2>
      <SectionStatus section={section} />
      {section.state === "ready" && job === undefined && (
        <p class="hint">The queue no longer has this job.</p>
      )}
      {job !== undefined && (
        <>
          <Facts job={job} />
          <div class="act">
            {changes
              .filter(({ states }) => states.some((state) => state === job.state))
              .map(({ change, label, question }) => (
                <ActionButton
                  key={change}
                  peer={peer}
                  action={ChangeQueueAction}
                  input={() => ({ queue, change, ids: [id] })}
                  label={label}
                  question={question}
                  describe={({ changed }) =>
                    changed === 1 ? "done" : "the job had changed meanwhile"
                  }
                />
              ))}
          </div>
        </>
      )}
    </section>
  );
}

function Facts({ job }: { readonly job: JobReport }) {
  const { state, atMs, priority, attempt, value = "–", output, errors = [] } = job;
  return (
    <>
      <p>
        It is {state} {state === "delayed" ? "until" : "since"} {formatDateTime(atMs)}. Priority:{" "}
        {priority}. Runs: {attempt}.
      </p>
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

/** A text of several lines, such as a stack. Each line is sanitised by itself, so that the breaks survive. */
function Block({ title, text }: { readonly title: string; readonly text: string }) {
  return (
    <div>
      <h3>{title}</h3>
      {text.split("\n", 100).map((line, at) => (
        <div key={at}>
          <code>
            <SafeText text={line} max={4_096} />
          </code>
        </div>
      ))}
    </div>
  );
}
