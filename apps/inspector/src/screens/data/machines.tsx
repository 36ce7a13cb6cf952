import { formatBytes } from "@mosaik/primitives/internal";
import { formatDrain, formatHeld, type ObservedMachine } from "mosaik/internal";
import { placementIn } from "../../model/data.ts";
import { CatchUpBar } from "../../parts/catch-up.tsx";
import { type Column, DataTable, textColumn } from "../../parts/data-table.tsx";
import { peerColumn } from "../../parts/peer.tsx";
import { SafeText } from "../../parts/text.tsx";
import { view } from "../../shell/app.ts";
import { hasSpaces } from "./spaces.tsx";

/** What is in the planner's way, with the remedies. */
export function Obstacles() {
  const { obstacles = [], drains = {} } = placementIn(view.value.snapshot).planner ?? {};
  const texts = new Set([
    ...obstacles.map(({ message }) => message),
    ...Object.values(drains).flatMap(({ reason }) => reason ?? []),
  ]);
  return (
    <>
      {[...texts].map((text) => (
        <p key={text} class="notice warning">
          <SafeText text={`${text.charAt(0).toUpperCase()}${text.slice(1)}.`} max={400} />
        </p>
      ))}
    </>
  );
}

/** Which data node holds what. It is left out if the table of the only space says it all. */
export function Machines() {
  const { machines } = placementIn(view.value.snapshot);
  const isPlain = machines.every(({ holds, drain }) => holds.length === 1 && drain === undefined);
  if (machines.length === 0 || (isPlain && !hasSpaces())) return null;
  return (
    <section class="stack" aria-labelledby="machines">
      <h2 id="machines">What each data node holds</h2>
      <DataTable
        name="machines"
        caption="Table of what each data node holds"
        columns={columns}
        rows={machines}
        keyOf={(row) => row.peer}
      />
    </section>
  );
}

const columns: readonly Column<ObservedMachine>[] = [
  peerColumn("peer", "Data node"),
  {
    name: "holds",
    title: "Holds",
    by: ({ holds }) => holds.length,
    cell: (machine) => {
      const copy = machine.holds.find(({ transit }) => transit === "arriving");
      return (
        <span class="holds">
          <SafeText text={formatHeld(machine)} max={800} />
          {copy?.progress && <CatchUpBar progress={copy.progress} />}
        </span>
      );
    },
  },
  {
    name: "used",
    title: "Used",
    by: ({ usedBytes }) => usedBytes,
    cell: ({ usedBytes, quotaBytes }) => `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)}`,
  },
  textColumn("state", "State", ({ drain, health }) => (drain ? formatDrain(drain) : health)),
];
