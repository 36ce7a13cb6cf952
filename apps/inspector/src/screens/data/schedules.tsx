import { type Column, DataTable, textColumn } from "../../parts/data-table.tsx";
import { Link } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { route } from "../../shell/route.ts";
import type { OutputOf } from "../../shell/server.ts";
import { formatTimes } from "./columns.tsx";
import { runColumns } from "./schedule-columns.tsx";
import { SpaceNotices, withSpace } from "./spaces.tsx";
import { DataStatus, MoreRows } from "./states.tsx";

type Schedule = OutputOf<"schedule.list">["schedules"][number];

const columns: readonly Column<Schedule>[] = [
  textColumn("name", "Schedule", ({ name }) => name),
  {
    name: "queue",
    title: "Runs",
    by: ({ queue = "" }) => queue,
    cell: ({ name, queue, trouble }) => {
      if (trouble?.kind === "no-node") return "on no node";
      return queue === undefined ? (
        <Link screen="locks" to={{ selected: name }}>
          on one node
        </Link>
      ) : (
        <Link screen="queues" to={{ selected: queue, screenState: { tab: "schedules" } }}>
          as a job of <SafeText text={queue} max={60} />
        </Link>
      );
    },
  },
  textColumn("times", "Times", formatTimes),
  ...runColumns,
];

/** The schedules of all queues, and those of `node.schedule`. */
export function Schedules() {
  const search = route.value.query;
  const list = useRead("schedule.list", { search });
  const { schedules = [], hasMore } = list.value ?? {};
  return (
    <ScreenFrame title="Schedules">
      <DataStatus of={list} />
      <SpaceNotices of={list.value} />
      {list.value && schedules.length === 0 && !hasMore && (
        <Empty title="No schedules">
          {search === ""
            ? "A schedule appears here once the application has stored it."
            : "No schedule matches the search."}
        </Empty>
      )}
      {schedules.length > 0 && (
        <DataTable
          name="schedules"
          caption="Table of schedules"
          isOnePage={hasMore === true}
          columns={withSpace(columns)}
          rows={schedules}
          keyOf={({ space, queue, name }) => JSON.stringify([space, queue, name])}
        />
      )}
      {hasMore && <MoreRows command="mosaik data schedules" />}
    </ScreenFrame>
  );
}
