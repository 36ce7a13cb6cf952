import { listOf, type ObservedStream } from "mosaik/internal";
import { nameIn } from "../model/identity.ts";
import {
  absentDataNodesIn,
  type DownChannel,
  isStoreDown,
  missingProducersOf,
} from "../model/outage.ts";
import { view } from "../shell/app.ts";
import { route } from "../shell/route.ts";
import { type Column, textColumn } from "./data-table.tsx";
import { formatCount } from "./format.ts";
import { Link, PeerLink } from "./peer.tsx";
import { TableSection } from "./table-section.tsx";
import { Time } from "./time.tsx";

/** The screens that show what the data nodes hold. */
const storeScreens: readonly string[] = ["storage", "queues", "logs", "data", "locks", "schedules"];

const verbs = {
  missing: ["is missing", "are missing"],
  silent: ["does not answer", "do not answer"],
  left: ["has left", "have left"],
} as const;

/** Names the data nodes that are down, on every screen of the store. */
export function StoreOutage() {
  const { screen } = route.value;
  if (!storeScreens.includes(screen)) return null;
  const absent = absentDataNodesIn(view.value);
  const isDown = isStoreDown(view.value);
  if (absent.length === 0 && !isDown) return null;
  const sentences = [...Map.groupBy(absent, ({ state }) => state)].map(([state, nodes]) => {
    const names = listOf(nodes.map(({ peer }) => nameIn(view.value.snapshot, peer)));
    const [one, many] = verbs[state];
    return nodes.length === 1
      ? `The data node ${names} ${one}.`
      : `The data nodes ${names} ${many}.`;
  });
  return (
    <p class={`notice ${isDown ? "error" : "warning"}`} data-testid="outage">
      <strong>{sentences.join(" ") || "The data nodes of this network are gone."}</strong>{" "}
      {isDown &&
        `Stored data can be neither read nor changed. Start ${absent.length === 1 ? "that node again, with its folder if it has one" : "them again, with their folders if they have any"}. Data that was only in memory does not come back. `}
      {screen !== "storage" && <Link screen="storage">See the data nodes</Link>}
    </p>
  );
}

/** The number of a stream's producers, and of those that are missing. */
export function ProducerCount({ stream }: { readonly stream: ObservedStream }) {
  const missing = missingProducersOf(view.value, stream.id).length;
  return (
    <>
      {formatCount(stream.producers.length)}
      {missing > 0 && <strong class="bad"> ({formatCount(missing)} missing)</strong>}
    </>
  );
}

/** Names the producers of a stream that are missing. */
export function MissingProducers({ stream }: { readonly stream: ObservedStream }) {
  const { snapshot } = view.value;
  const names = missingProducersOf(view.value, stream.id).map((peer) => nameIn(snapshot, peer));
  if (names.length === 0) return null;
  return (
    <p class={`notice ${stream.producers.length === 0 ? "error" : "warning"}`}>
      {names.length === 1 ? "The producer" : "The producers"} {listOf(names)}{" "}
      {verbs.missing[names.length === 1 ? 0 : 1]}.
    </p>
  );
}

const channelColumns: readonly Column<DownChannel>[] = [
  textColumn("name", "Name", ({ id, name }) => name ?? `${id.slice(0, 8)}…`),
  {
    name: "peers",
    title: "Missing nodes",
    by: ({ peers }) => peers.length,
    cell: ({ peers }) => (
      <span class="waiters">
        {peers.map((peer) => (
          <PeerLink key={peer} id={peer} snapshot={view.value.snapshot} />
        ))}
      </span>
    ),
  },
  { name: "state", title: "State", by: () => 0, cell: () => <strong class="bad">down</strong> },
  { name: "since", title: "Since", by: ({ at }) => at, cell: ({ at }) => <Time at={at} /> },
];

/** The streams or the functions whose only nodes have disappeared. */
export function DownChannels({ rows }: { readonly rows: readonly DownChannel[] }) {
  const query = route.value.query.toLowerCase();
  const shown = rows.filter(({ id, name = id }) => name.toLowerCase().includes(query));
  return (
    <TableSection
      title="All their nodes are missing"
      name="down"
      caption="Table of what is down"
      columns={channelColumns}
      rows={shown}
      keyOf={({ id }) => id}
    >
      {shown.some(({ name }) => name === undefined) && (
        <p class="hint">An id stands for a name that only the missing nodes know.</p>
      )}
    </TableSection>
  );
}
