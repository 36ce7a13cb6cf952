import { type Column, countColumn, DataTable } from "../../parts/data-table.tsx";
import { formatCount } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import type { OutputOf } from "../../shell/server.ts";
import { formatWait } from "../data/columns.tsx";
import { withSpace } from "../data/spaces.tsx";
import { pathOfBars } from "./activity.tsx";
import { FailureRow } from "./failure-row.tsx";
import { JobLink, QueueLink, State } from "./links.tsx";

type Listing = OutputOf<"queues.list">;
type QueueRow = Listing["queues"][number];
type GroupRow = Listing["consumerGroups"][number];

/** The most groups of failures that are listed for all queues together. */
const failuresShown = 6;

/** A count that links to its jobs. */
function CountLink(props: {
  readonly queue: string;
  readonly tab: string;
  readonly count: number;
}) {
  const { queue, tab, count } = props;
  if (count === 0) return <span class="hint">0</span>;
  return (
    <QueueLink queue={queue} show={{ tab }}>
      <span class={`count is-${tab}`}>{formatCount(count)}</span>
    </QueueLink>
  );
}

function stateColumn(state: keyof QueueRow["counts"], title: string): Column<QueueRow> {
  return {
    name: state,
    title,
    numeric: true,
    by: ({ counts }) => counts[state],
    cell: ({ name, counts }) => <CountLink queue={name} tab={state} count={counts[state]} />,
  };
}

const nameColumn: Column<QueueRow> = {
  name: "name",
  title: "Queue",
  by: ({ name }) => name,
  cell: ({ name, mode, pausedUntilMs, stuck }) => (
    <>
      <QueueLink queue={name} /> {mode !== "running" && <State of={mode} />}{" "}
      {pausedUntilMs !== undefined && <State of="held" />} {stuck > 0 && <State of="stuck" />}
    </>
  ),
};

const throughputColumn: Column<QueueRow> = {
  name: "throughput",
  title: "Completed per minute",
  numeric: true,
  by: ({ activity }) => activity?.completedPerMinute ?? -1,
  cell: ({ activity }) => {
    if (activity === undefined) return "–";
    const values = activity.bars.map(({ completed }) => completed);
    return (
      <span class="throughput">
        <svg viewBox={`0 0 ${values.length} 1`} preserveAspectRatio="none" aria-hidden="true">
          <path d={pathOfBars(values, Math.max(1, ...values))} />
        </svg>
        <span>{formatCount(activity.completedPerMinute)}</span>
      </span>
    );
  },
};

const workersColumn: Column<QueueRow> = {
  name: "workers",
  title: "Workers",
  numeric: true,
  by: ({ workers }) => workers,
  cell: ({ workers, counts }) => (
    <span class={workers === 0 && counts.waiting > 0 ? "short" : undefined}>
      {workers === 0 ? "none" : formatCount(workers)}
    </span>
  ),
};

/** A row for each queue. States that only workflows and deploys bring about get a column only while they occur. */
export function QueueTable({ queues }: { readonly queues: readonly QueueRow[] }) {
  const ifUsed = (state: "sleeping" | "declined", title: string) =>
    queues.some(({ counts }) => counts[state] > 0) ? [stateColumn(state, title)] : [];
  const columns = [
    nameColumn,
    throughputColumn,
    stateColumn("waiting", "Waiting"),
    countColumn<QueueRow>("oldest", "Longest wait", (row) => row.oldestWaitingMs, formatWait),
    stateColumn("running", "Running"),
    stateColumn("delayed", "Delayed"),
    ...ifUsed("sleeping", "Sleeping"),
    ...ifUsed("declined", "Declined"),
    stateColumn("failed", "Failed"),
    workersColumn,
  ];
  return (
    <div class="job-table">
      <DataTable
        name="queues"
        caption="Table of queues"
        columns={withSpace(columns)}
        rows={queues.toSorted((a, b) => (a.name < b.name ? -1 : 1))}
        keyOf={({ space, name }) => `${space} ${name}`}
      />
    </div>
  );
}

/** The commonest root causes of the dead letters of all queues, and the errors of jobs that are still being retried. */
export function CommonFailures() {
  // Without the right to read errors, this part is left out. The screen of a queue says why.
  const queues = useRead("queues.failures", {}, { everyMs: 3_000 }).value ?? [];
  const retrying = queues
    .flatMap(({ queue, retrying }) => (retrying ? [{ queue, ...retrying }] : []))
    .slice(0, failuresShown);
  const groups = queues
    .flatMap(({ queue, groups }) => groups.map((group) => ({ queue, group })))
    .sort((a, b) => b.group.jobs - a.group.jobs)
    .slice(0, failuresShown);
  if (groups.length + retrying.length === 0) return null;
  return (
    <section class="part" aria-labelledby="causes">
      <h2 id="causes">Why jobs fail</h2>
      <ul class="failures" aria-labelledby="causes">
        {groups.map(({ queue, group }) => (
          <FailureRow key={`${group.id} ${queue}`} queue={queue} group={group} namesQueue />
        ))}
        {retrying.map(({ queue, id, cause }) => (
          <li key={queue}>
            <JobLink queue={queue} id={id}>
              <span class="size">
                <State of="retrying" />
              </span>
              <span class="cause">
                <SafeText text={cause} max={300} />
              </span>
              <span class="tag">
                <SafeText text={queue} max={40} />
              </span>
              <small class="last">will run again</small>
            </JobLink>
          </li>
        ))}
      </ul>
    </section>
  );
}

const groupColumns: readonly Column<GroupRow>[] = [
  {
    name: "name",
    title: "Consumer group",
    by: ({ queue }) => queue,
    cell: ({ log, name, isPaused }) => (
      <>
        <Link screen="logs" to={{ selected: log }}>
          <SafeText text={name} max={60} /> of <SafeText text={log} max={60} />
        </Link>{" "}
        {isPaused && <State of="paused" />}
      </>
    ),
  },
  countColumn("lag", "Lag", ({ lag }) => lag),
  countColumn("oldest", "Longest wait", ({ oldestMs }) => oldestMs, formatWait),
  {
    name: "failed",
    title: "Failed",
    numeric: true,
    by: ({ deadLetters }) => deadLetters,
    cell: ({ queue, deadLetters }) => <CountLink queue={queue} tab="failed" count={deadLetters} />,
  },
  countColumn("workers", "Workers", ({ workers }) => workers),
];

/** A row for each consumer group of an event log. */
export function ConsumerGroupTable({ groups }: { readonly groups: readonly GroupRow[] }) {
  return (
    <div class="job-table">
      <DataTable
        name="consumer-groups"
        caption="Table of consumer groups"
        columns={groupColumns}
        rows={groups}
        keyOf={({ queue }) => queue}
      />
    </div>
  );
}
