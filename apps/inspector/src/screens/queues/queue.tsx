import { parseGroupName } from "@mosaik/store/internal";
import type { JobState } from "mosaik";
import { useRef } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton, DangerZone } from "../../parts/action-button.tsx";
import { type Column, countColumn, textColumn, troubleColumn } from "../../parts/data-table.tsx";
import { formatCount, formatCountOf, formatDateTime } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { ScreenFrame } from "../../parts/states.tsx";
import { TableSection } from "../../parts/table-section.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { go, route, searchFor, typedQuery } from "../../shell/route.ts";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { formatTimes, timeColumn } from "../data/columns.tsx";
import { runColumns } from "../data/schedule-columns.tsx";
import { SpaceBadge } from "../data/spaces.tsx";
import { DataStatus } from "../data/states.tsx";
import { ActivityCharts, chosenPeriod, PeriodSelect } from "./activity.tsx";
import { BulkProgress, FailureGroups, RemoveAll, RetryAll, RetryKey } from "./dead-letters.tsx";
import { JobList } from "./job-list.tsx";
import { JobLink, QueueLink, State } from "./links.tsx";

type Report = OutputOf<"queue.get">;
type Tab = JobState | "workers" | "schedules";

/** The tabs in their order. A rare tab is left out while it is empty. */
const tabs: readonly { readonly id: Tab; readonly title: string; readonly isRare?: true }[] = [
  { id: "failed", title: "Failed" },
  { id: "declined", title: "Declined", isRare: true },
  { id: "waiting", title: "Waiting" },
  { id: "running", title: "Running" },
  { id: "delayed", title: "Delayed" },
  { id: "sleeping", title: "Sleeping", isRare: true },
  { id: "completed", title: "Completed" },
  { id: "cancelled", title: "Cancelled", isRare: true },
  { id: "workers", title: "Workers" },
  { id: "schedules", title: "Schedules", isRare: true },
];

/** The link to the screen that lists a queue. The jobs of a consumer group, `LOG#GROUP`, belong to its event log. */
export function ListLink({ queue }: { readonly queue: string }) {
  const log = parseGroupName(queue)?.log;
  if (log === undefined) return <Link screen="queues">Queues</Link>;
  return (
    <Link screen="logs" to={{ selected: log }}>
      Event log <SafeText text={log} max={60} />
    </Link>
  );
}

/** One queue with its charts, its jobs by state, its workers and its schedules. */
export function QueueScreen({ queue }: { readonly queue: string }) {
  const read = useRead("queue.get", { queue, minutes: chosenPeriod().minutes });
  const status = read.value?.status;
  return (
    <ScreenFrame
      title={sanitize(queue, 100)}
      path={[<ListLink key="list" queue={queue} />]}
      badge={
        <>
          {status !== undefined && status.mode !== "running" && <State of={status.mode} />}
          <SpaceBadge of={read.value} />
        </>
      }
      tools={
        <>
          <PeriodSelect />
          {status && <PauseButton queue={queue} status={status} />}
        </>
      }
    >
      <DataStatus of={read} />
      {read.value && <Contents queue={queue} report={read.value} />}
    </ScreenFrame>
  );
}

function PauseButton({
  queue,
  status,
}: {
  readonly queue: string;
  readonly status: Report["status"];
}) {
  const isRunning = status.mode === "running" && status.pausedUntil === undefined;
  return (
    <ActionButton
      label={isRunning ? "Pause queue" : "Resume queue"}
      question={
        isRunning
          ? "No job will start until the queue is resumed. Running jobs continue, and new jobs are still accepted."
          : "The queue will accept and start jobs again."
      }
      disabledBecause={whyReadOnly.value}
      run={() => change("queue.setMode", { queue, change: isRunning ? "pause" : "resume" })}
    />
  );
}

function Contents({ queue, report }: { readonly queue: string; readonly report: Report }) {
  const { status, activity, workers, schedules } = report;
  const { query, screenState } = route.value;
  const counts = {
    ...status.counts,
    workers: workers.length,
    schedules: schedules.schedules.length,
  };
  // The first tab with jobs is chosen once, so that the screen does not switch while someone reads it.
  const firstTab = useRef(
    tabs.find(({ id }) => id !== "workers" && counts[id] > 0)?.id ?? "waiting",
  );
  const tab = tabs.find(({ id }) => id === screenState["tab"])?.id ?? firstTab.current;
  const failure = screenState["failure"];
  const key = query === "" ? screenState["key"] : undefined;
  const showsTab = query === "" && key === undefined;
  const { groups = [], retrying } = useRead("queue.failures", { queue }).value ?? {};
  const letters = { queue, groups, chosen: groups.find(({ id }) => id === failure) };
  // Once a chosen group is empty, its buttons must not turn into those for all failed jobs.
  const showsLetters =
    tab === "failed" && showsTab && (failure === undefined || letters.chosen !== undefined);
  const jobCount = Object.values(status.counts).reduce((a, b) => a + b);
  return (
    <>
      {status.pausedUntil !== undefined && (
        <p class="notice warning">
          A job has asked the queue to start nothing until {formatDateTime(status.pausedUntil)}.
        </p>
      )}
      {status.workers === 0 && counts.waiting > 0 && (
        <p class="notice warning">No worker is running, so the waiting jobs cannot start.</p>
      )}
      {retrying && (
        <p class="notice warning">
          Attempts are failing:{" "}
          <strong>
            <SafeText text={retrying.cause} max={300} />
          </strong>{" "}
          <JobLink queue={queue} id={retrying.id}>
            See a job that will run again
          </JobLink>
        </p>
      )}
      <ActivityCharts queues={[{ ...status, activity }]} />
      <div class="tab-bar">
        <ul aria-label="Tabs">
          {tabs
            .filter(({ id, isRare }) => !isRare || counts[id] > 0 || id === tab)
            .map(({ id, title }) => (
              <li key={id}>
                <QueueLink
                  queue={queue}
                  show={{ tab: id, period: chosenPeriod().id }}
                  current={id === tab && showsTab}
                >
                  {title}{" "}
                  <span class={`count ${counts[id] > 0 ? `is-${id}` : ""}`}>
                    {formatCount(counts[id])}
                  </span>
                </QueueLink>
              </li>
            ))}
        </ul>
        <input
          type="search"
          aria-label="Find a job by its id"
          placeholder="Find a job by its id"
          maxLength={256}
          value={typedQuery.value}
          onInput={({ currentTarget }) => searchFor(currentTarget.value)}
        />
      </div>
      <BulkProgress queue={queue} />
      {key !== undefined && (
        <header class="part-head">
          <h2>
            The jobs with the key <SafeText text={key} max={60} />
          </h2>
          <RetryKey queue={queue} groups={groups} jobKey={key} />
        </header>
      )}
      {showsTab && tab === "failed" && (
        <>
          <FailureGroups {...letters} />
          <header class="part-head">
            <h2>{failure === undefined ? "All failed jobs" : "The jobs with this error"}</h2>
            {failure !== undefined && (
              <QueueLink queue={queue} show={{ tab }}>
                Show all failed jobs
              </QueueLink>
            )}
            {showsLetters && <RetryAll {...letters} />}
          </header>
        </>
      )}
      <TabContents queue={queue} report={report} tab={tab} />
      <DangerZone>
        {showsLetters && <RemoveAll {...letters} />}
        {parseGroupName(queue) === undefined && (
          <ActionButton
            label="Drop this queue"
            discards={`the queue with its ${formatCountOf(jobCount, "job")} and ${report.schedules.isCut ? "more than " : ""}${formatCountOf(counts.schedules, "schedule")}`}
            disabledBecause={whyReadOnly.value}
            run={() =>
              change("collection.drop", { name: queue, seen: report.extent }).then(() =>
                go("queues"),
              )
            }
          />
        )}
      </DangerZone>
    </>
  );
}

function TabContents(props: {
  readonly queue: string;
  readonly report: Report;
  readonly tab: Tab;
}) {
  const { queue, report, tab } = props;
  const { query, screenState } = route.value;
  const failure = screenState["failure"];
  if (query !== "") {
    return (
      <JobList key={`id ${query}`} queue={queue} filter={{ idPrefix: query.slice(0, 256) }}>
        No job has an id that starts like this. The retention may have removed it.{" "}
        <QueueLink queue={queue} show={{ key: query.slice(0, 256) }}>
          Look for jobs with this key
        </QueueLink>
      </JobList>
    );
  }
  const key = screenState["key"];
  if (key !== undefined) {
    return (
      <JobList key={`key ${key}`} queue={queue} filter={{ key }}>
        No job has this key.
      </JobList>
    );
  }
  if (tab === "workers") return <Workers workers={report.workers} />;
  if (tab === "schedules") return <Schedules {...report.schedules} />;
  if (tab === "failed" && failure !== undefined) {
    return (
      <JobList key={`failure ${failure}`} queue={queue} filter={{ failure }}>
        No failed job has this error any more.
      </JobList>
    );
  }
  return (
    <JobList key={tab} queue={queue} filter={{ state: tab }} total={report.status.counts[tab]}>
      There are no {tab} jobs.
    </JobList>
  );
}

const workerColumns: readonly Column<Report["workers"][number]>[] = [
  {
    name: "name",
    title: "Worker",
    by: ({ name }) => name,
    cell: ({ name, peer }) => (
      <Link screen="node" to={{ selected: peer }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  countColumn("running", "Jobs", ({ running }) => running),
  countColumn("concurrency", "Concurrency", ({ concurrency }) => concurrency),
  troubleColumn("stuck", "Stuck handlers", ({ stuck }) => stuck),
  timeColumn("since", "Started", ({ since }) => since),
];

function Workers({ workers }: Pick<Report, "workers">) {
  return (
    <TableSection
      ifEmpty="There are no workers."
      name="workers"
      caption="Table of workers"
      columns={workerColumns}
      rows={workers}
      keyOf={(worker) => String(workers.indexOf(worker))}
    />
  );
}

const scheduleColumns: readonly Column<Report["schedules"]["schedules"][number]>[] = [
  textColumn("name", "Schedule", ({ name }) => name),
  textColumn("times", "Runs", formatTimes),
  ...runColumns,
];

function Schedules({ schedules, isCut }: Report["schedules"]) {
  return (
    <TableSection
      ifEmpty="There are no schedules."
      name="schedules"
      caption="Table of schedules"
      columns={scheduleColumns}
      rows={schedules}
      isOnePage={isCut}
      keyOf={({ name }) => name}
    >
      {isCut && (
        <p class="hint">Only the first {formatCountOf(schedules.length, "schedule")} are listed.</p>
      )}
    </TableSection>
  );
}
