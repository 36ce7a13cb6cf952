import {
  ChangeQueueAction,
  type CollectionReport,
  type JobReport,
  JobsSection,
} from "@mosaik/keyspace";
import { useSignal } from "@preact/signals";
import { ActionButton } from "../parts/action-button.tsx";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatCount, formatDateTime } from "../parts/format.ts";
import { Pager } from "../parts/pager.tsx";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";

const states = ["failed", "running", "waiting", "delayed", "completed"] as const;

const columns: readonly Column<JobReport>[] = [
  {
    name: "job",
    title: "Job",
    by: ({ id }) => id,
    cell: ({ id }) => <SafeText text={id} max={60} />,
  },
  {
    name: "value",
    title: "Value",
    by: ({ value = "" }) => value,
    cell: ({ value = "–" }) => (
      <code>
        <SafeText text={value} max={120} />
      </code>
    ),
  },
  {
    name: "since",
    title: "Since",
    by: ({ atMs }) => atMs,
    cell: ({ atMs }) => formatDateTime(atMs),
  },
  {
    name: "attempt",
    title: "Attempt",
    numeric: true,
    by: ({ attempt }) => attempt,
    cell: ({ attempt }) => formatCount(attempt),
  },
  {
    name: "error",
    title: "Last error",
    by: ({ error }) => error,
    cell: ({ error }) => <SafeText text={error.split("\n", 1)[0] ?? ""} max={200} />,
  },
];

/** The jobs of a queue by state, as a data node reports them. It opens with the failed jobs. */
export function QueueJobs(props: {
  readonly queue: string;
  readonly status: NonNullable<CollectionReport["queue"]>;
  readonly peer: string;
}) {
  const {
    queue,
    peer,
    status: { mode, workers, counts },
  } = props;
  const state = useSignal<(typeof states)[number]>("failed");
  const start = useSignal("");
  const listed = useSection(
    peer,
    JobsSection,
    { queue, state: state.value, start: start.value },
    1_000,
  );
  const change = (change: "retry" | "pause" | "resume") => () => ({ queue, change });
  return (
    <section class="stack" aria-labelledby="jobs">
      <header class="screen-head">
        <h2 id="jobs">Jobs</h2>
        <div class="tools">
          <label>
            In the state{" "}
            <select
              value={state.value}
              onChange={({ currentTarget }) => {
                state.value = states.find((each) => each === currentTarget.value) ?? "failed";
                start.value = "";
              }}
            >
              {states.map((each) => (
                <option key={each} value={each}>
                  {each} ({formatCount(counts[each])})
                </option>
              ))}
            </select>
          </label>
        </div>
      </header>
      <p class="hint">
        The queue is {mode} and has {formatCount(workers)} {workers === 1 ? "worker" : "workers"}.
      </p>
      <SectionStatus section={listed} />
      {listed.state === "ready" && (
        <>
          <DataTable
            name="jobs"
            caption="Jobs"
            columns={columns}
            rows={listed.value.jobs}
            keyOf={({ id }) => id}
          />
          <Pager
            shown={listed.value.jobs.length}
            total={counts[state.value]}
            start={start}
            next={listed.value.next}
          />
        </>
      )}
      <div class="act">
        <ActionButton
          peer={peer}
          action={ChangeQueueAction}
          input={change("retry")}
          label="Retry failed jobs"
          question="Up to 256 failed jobs will run again, with all their attempts. Continue?"
          describe={({ changed }) => `${formatCount(changed)} sent back`}
        />
        <ActionButton
          peer={peer}
          action={ChangeQueueAction}
          input={change(mode === "running" ? "pause" : "resume")}
          label={mode === "running" ? "Pause" : "Resume"}
          question={
            mode === "running"
              ? "No more jobs will start until the queue is resumed. Continue?"
              : "The queue will accept and start jobs again. Continue?"
          }
          describe={() => "done"}
        />
      </div>
    </section>
  );
}
