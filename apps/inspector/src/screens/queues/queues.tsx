import { useEffect } from "preact/hooks";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { useRead } from "../../parts/use-read.ts";
import { route } from "../../shell/route.ts";
import { SpaceNotices } from "../data/spaces.tsx";
import { DataStatus } from "../data/states.tsx";
import { ActivityCharts, chosenPeriod, PeriodSelect } from "./activity.tsx";
import { JobScreen } from "./job.tsx";
import { QueueScreen } from "./queue.tsx";
import { CommonFailures, QueueTable } from "./queue-list.tsx";

/** The list of queues, or the queue or the job that the address names. */
export function Queues() {
  const { selected: queue, screenState } = route.value;
  const id = screenState["job"] ?? "";
  useEffect(() => {
    // Each of the three is a page of its own, also for the keyboard and screen readers.
    document.getElementById("main")?.scrollTo(0, 0);
    document.getElementById("title")?.focus({ preventScroll: true });
  }, [queue, id]);
  if (queue === "") return <AllQueues />;
  if (id === "") return <QueueScreen key={queue} queue={queue} />;
  return <JobScreen key={JSON.stringify([queue, id])} queue={queue} id={id} />;
}

function AllQueues() {
  const listing = useRead("queues.list", { minutes: chosenPeriod().minutes });
  const query = route.value.query.toLowerCase();
  const all = listing.value?.queues;
  const queues = all?.filter(({ name }) => name.toLowerCase().includes(query)) ?? [];
  return (
    <ScreenFrame title="Queues" tools={<PeriodSelect />}>
      <DataStatus of={listing} />
      <SpaceNotices of={listing.value} />
      {all?.length === 0 && (
        <Empty title="No queues">
          Create a queue with <code>node.open(defineQueue(…))</code>.
        </Empty>
      )}
      {all !== undefined && all.length > 0 && (
        <>
          <ActivityCharts queues={queues} />
          <QueueTable queues={queues} />
          {listing.value?.isCut && <p class="hint">There are more queues than can be listed.</p>}
          <CommonFailures />
        </>
      )}
    </ScreenFrame>
  );
}
