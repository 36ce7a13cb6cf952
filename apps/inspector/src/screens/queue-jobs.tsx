import {
  ChangeQueueAction,
  type CollectionReport,
  type JobReport,
  JobsSection,
} from "@mosaik/store";
import { useSignal } from "@preact/signals";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatCount, formatDateTime } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { Pager } from "../parts/pager.tsx";
import { SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { route, setScreenState } from "../shell/route.ts";
import { JobDetail } from "./job-detail.tsx";

const states = [
  "failed",
  "running",
  "waiting",
  "delayed",
  "sleeping",
  "declined",
  "completed",
  "cancelled",
] as const;

const keyColumn: Column<JobReport> = {
  name: "key",
  title: "Key",
  by: ({ key = "" }) => key,
  cell: ({ key = "–" }) => <SafeText text={key} max={60} />,
};

const columns: readonly Column<JobReport>[] = [
  { name: "state", title: "State", by: ({ state }) => state, cell: ({ state }) => state },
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
    by: ({ error, declineReason = error }) => declineReason,
    cell: ({ error, declineReason = error }) => (
      <SafeText text={declineReason.split("\n", 1)[0] ?? ""} max={200} />
    ),
  },
];

/** The jobs of a queue by state or by id, as a data node reports them. It opens with the failed jobs. */
export function QueueJobs(props: {
  readonly queue: string;
  readonly status: NonNullable<CollectionReport["queue"]>;
  readonly peer: string;
}) {
  const {
    queue,
    peer,
    status: { mode, pausedUntilMs, workers, counts },
  } = props;
  const isRunning = mode === "running" && pausedUntilMs === undefined;
  const state = useSignal<(typeof states)[number]>("failed");
  const start = useSignal("");
  const prefix = useSignal("");
  const selected = route.value.screenState["job"] ?? "";
  const isSearching = prefix.value !== "";
  const query = {
    queue,
    start: start.value,
    ...(isSearching ? { prefix: prefix.value } : { state: state.value }),
  };
  const listed = useSection(peer, JobsSection, query, 1_000);
  const select = (id: string) => (): void => setScreenState("job", id);
  const idColumn: Column<JobReport> = {
    name: "job",
    title: "Job",
    by: ({ id }) => id,
    cell: ({ id }) => (
      <button type="button" class="quiet" onClick={select(id)}>
        <SafeText text={id} max={60} />
      </button>
    ),
  };
  const change = (change: "pause" | "resume") => () => ({ queue, change });
  return (
    <section class="stack" aria-labelledby="jobs">
      <header class="screen-head">
        <h2 id="jobs">Jobs</h2>
        <div class="tools">
          <input
            aria-label="Ids that start with"
            placeholder="Ids that start with …"
            maxLength={256}
            value={prefix.value}
            onInput={({ currentTarget }) => {
              prefix.value = currentTarget.value;
              start.value = "";
            }}
          />
          <label>
            In the state{" "}
            <select
              disabled={isSearching}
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
        {pausedUntilMs !== undefined &&
          ` A job has asked it to start nothing until ${formatDateTime(pausedUntilMs)}.`}
      </p>
      <SectionStatus section={listed} />
      {listed.state === "ready" && (
        <>
          <DataTable
            name="jobs"
            caption="Jobs"
            columns={[
              idColumn,
              ...(listed.value.jobs.some(({ key }) => key !== undefined) ? [keyColumn] : []),
              ...columns,
            ]}
            rows={listed.value.jobs}
            keyOf={({ id }) => id}
            isSelected={({ id }) => id === selected}
          />
          <Pager
            shown={listed.value.jobs.length}
            total={
              isSearching
                ? states.reduce((sum, each) => sum + counts[each], 0)
                : counts[state.value]
            }
            start={start}
            next={listed.value.next}
          />
        </>
      )}
      <div class="act">
        <RetryFailedJobs key={queue} queue={queue} peer={peer} />
        <NodeActionButton
          peer={peer}
          action={ChangeQueueAction}
          input={change(isRunning ? "pause" : "resume")}
          label={isRunning ? "Pause" : "Resume"}
          question={
            isRunning
              ? "No more jobs will start until the queue is resumed. Continue?"
              : "The queue will accept and start jobs again. Continue?"
          }
          describe={() => "done"}
        />
      </div>
      {selected !== "" && <JobDetail key={selected} queue={queue} id={selected} peer={peer} />}
    </section>
  );
}

/** Retries a batch of dead letters. The next click goes on behind those that had to be left out. */
function RetryFailedJobs({ queue, peer }: { readonly queue: string; readonly peer: string }) {
  const start = useSignal("");
  return (
    <NodeActionButton
      peer={peer}
      action={ChangeQueueAction}
      input={() => ({ queue, change: "retry" as const, start: start.value })}
      label="Retry failed jobs"
      question="Up to 256 failed jobs will run again with a fresh set of attempts. Continue?"
      describe={({ changed, leftOut, next }) => {
        start.value = next ?? "";
        return [
          `${formatCount(changed)} sent back`,
          leftOut && `${formatCount(leftOut.length)} left out because their steps were undone`,
          next !== undefined && "more remain",
        ]
          .filter(Boolean)
          .join(", ");
      }}
    />
  );
}
