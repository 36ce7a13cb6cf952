import { type CatalogEntry, CatalogSection } from "@mosaik/discovery";
import { ConnectionsSection } from "@mosaik/transport/advanced";
import { nameOf, peersOf } from "../model/identity.ts";
import { type Snapshot, sectionOf } from "../model/snapshot.ts";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatRtt } from "../parts/format.ts";
import { PeerLink, peerColumn } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { useSections } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { matches } from "./topology/filter.ts";

/** Largest number of nodes in the matrix. With more, only the list of pairs is shown. */
const matrixMax = 40;

interface Pair {
  readonly from: string;
  readonly to: string;
  readonly rttMs: number;
  readonly path: string;
}

const columns: readonly Column<Pair>[] = [
  peerColumn("from", "Measured by"),
  peerColumn("to", "To"),
  {
    name: "rtt",
    title: "Round trip",
    numeric: true,
    by: ({ rttMs }) => rttMs,
    cell: ({ rttMs }) => formatRtt(rttMs),
  },
  { name: "path", title: "Path", by: ({ path }) => path, cell: ({ path }) => path },
];

/** Round-trip times between all pairs, measured or estimated, the longest first. */
export function Latency() {
  const { snapshot } = view.value;
  const peers = peersOf(snapshot).filter(matches);
  const shown = new Set(peers.map(({ id }) => id));
  // Each catalog names all nodes, so they are read only here, and only for a matrix.
  const catalogs = useSections(peers.length <= matrixMax ? [...shown] : [], CatalogSection, 5_000);
  const pairs = pairsOf(snapshot, catalogs).filter(
    ({ from, to }) => shown.has(from) && shown.has(to),
  );
  return (
    <ScreenFrame title="Latency">
      {pairs.length === 0 ? (
        <Empty title="No measurements yet">Waiting for the first ping of a connection.</Empty>
      ) : (
        <>
          {peers.length <= matrixMax && <Matrix peers={peers.map(({ id }) => id)} pairs={pairs} />}
          <DataTable
            name="pairs"
            caption="Pairs, slowest first"
            columns={columns}
            rows={pairs}
            keyOf={({ from, to }) => `${from} ${to}`}
          />
        </>
      )}
    </ScreenFrame>
  );
}

function pairsOf(
  snapshot: Snapshot,
  catalogs: ReadonlyMap<string, { readonly peers: Readonly<Record<string, CatalogEntry>> }>,
): Pair[] {
  const pairs = [...snapshot.peers.values()].flatMap((peer): Pair[] => {
    const measured = sectionOf(peer, ConnectionsSection) ?? {};
    const known = Object.entries(catalogs.get(peer.id)?.peers ?? {});
    const estimated = known.flatMap(([to, { estimatedRttMs: rttMs }]) =>
      rttMs === undefined || to in measured
        ? []
        : [{ from: peer.id, to, rttMs, path: "estimated" }],
    );
    const connected = Object.entries(measured).map(([to, { rttMs, path }]) => {
      return { from: peer.id, to, rttMs, path };
    });
    return [...connected, ...estimated];
  });
  return pairs.sort((a, b) => b.rttMs - a.rttMs);
}

function Matrix({
  peers,
  pairs,
}: {
  readonly peers: readonly string[];
  readonly pairs: readonly Pair[];
}) {
  const { snapshot } = view.value;
  const by = new Map(pairs.map((pair) => [`${pair.from} ${pair.to}`, pair]));
  const worst = Math.max(1, ...pairs.map(({ rttMs }) => rttMs));
  const name = (id: string): string => nameOf(snapshot.peers.get(id), id);
  return (
    <div class="table matrix" role="region" aria-label="Round trips by pair" tabIndex={0}>
      <table>
        <caption class="unseen">
          Round-trip times in milliseconds, from row to column. ~ marks an estimate for nodes that
          are not connected
        </caption>
        <thead>
          <tr>
            <td />
            {peers.map((id) => (
              <th key={id} scope="col">
                <bdi>{name(id)}</bdi>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {peers.map((from) => (
            <tr key={from}>
              <th scope="row">
                <PeerLink id={from} snapshot={snapshot} />
              </th>
              {peers.map((to) => {
                const pair = by.get(`${from} ${to}`);
                const heat =
                  pair === undefined
                    ? "none"
                    : String(Math.min(4, Math.floor((5 * pair.rttMs) / worst)));
                return (
                  <td
                    key={to}
                    class={`number heat-${heat}`}
                    title={pair && `${name(from)} to ${name(to)}, ${pair.path}`}
                  >
                    {pair?.path === "estimated" && "~"}
                    {pair === undefined
                      ? "·"
                      : pair.rttMs < 10
                        ? pair.rttMs.toFixed(1)
                        : Math.round(pair.rttMs)}
                    {pair?.path === "relay" && "*"}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
