import { useSignal } from "@preact/signals";
import { peerIn, peersOf } from "../../model/identity.ts";
import { type Column, countColumn, DataTable } from "../../parts/data-table.tsx";
import { formatCount, formatRate } from "../../parts/format.ts";
import { Link, PeerLink } from "../../parts/peer.tsx";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { view } from "../../shell/app.ts";
import { route, setScreenState } from "../../shell/route.ts";
import { matches } from "../nodes/filter.ts";
import { diagramOf, flowsAround } from "./diagram.ts";
import { Drawing, EndLink } from "./drawing.tsx";
import { flowRatesOf } from "./flow-rates.ts";
import {
  type End,
  type Flow,
  groupFlows,
  messageFlows,
  type NodeEnd,
  nodeEnd,
  storageFlows,
} from "./flows.ts";
import { MarkLink, markOf } from "./marks.tsx";
import { flowsWithMissing } from "./missing.ts";
import "./topology.css";

/** A diagram with more arrows than this is shown as a table: nobody could read it, and its layout would block the page. */
const arrowsMax = 150;
/** The most nodes without any flow that are named. */
const idleMax = 12;

const parts = [
  { name: "messages", title: "Data flow", flowsOf: messageFlows },
  { name: "storage", title: "Clients and data nodes", flowsOf: storageFlows },
  { name: "groups", title: "Replicated groups", flowsOf: groupFlows },
] as const;

/** The flow of data through the network, as drawings or as tables. */
export function Topology() {
  const { snapshot } = view.value;
  const { screenState } = route.value;
  const isTable = screenState["as"] === "table";
  const shown = parts
    .map(({ flowsOf, ...part }) => ({
      ...part,
      flows: flowsAround(flowsWithMissing(view.value, flowsOf), isWanted),
    }))
    .filter(({ flows }) => flows.length > 0);
  const drawn = new Set(
    shown.flatMap(({ flows }) => flows.flatMap(({ from, to }) => [from.id, to.id])),
  );
  const idle = peersOf(snapshot).filter((peer) => matches(peer) && !drawn.has(peer.id));
  const toggle = (
    <button
      type="button"
      aria-keyshortcuts="t"
      onClick={() => setScreenState("as", isTable ? "" : "table")}
    >
      {isTable ? "Show as drawings" : "Show as tables"}
    </button>
  );
  return (
    <ScreenFrame title="Topology" tools={toggle}>
      {shown.length === 0 && (
        <Empty title="No flow of data">
          {!isFiltered()
            ? "No node has reported that it uses a queue, an event log, shared data, a stream, a topic or a function."
            : "No node, queue or stream with a flow matches the filter."}
        </Empty>
      )}
      {shown.map((part) => (
        <Part key={part.name} {...part} isTable={isTable} />
      ))}
      {idle.length > 0 && (
        <section aria-labelledby="idle">
          <h2 id="idle">Nodes without a known flow</h2>
          <p class="several">
            {idle.slice(0, idleMax).map(({ id }) => (
              <PeerLink key={id} id={id} snapshot={snapshot} />
            ))}
            {idle.length > idleMax && <Link screen="node">and {idle.length - idleMax} more</Link>}
          </p>
        </section>
      )}
    </ScreenFrame>
  );
}

/** The drawing of messages alone, for the overview. It is left out if the network has no such flows. */
export function Graph() {
  const [{ flowsOf, ...part }] = parts;
  const all = flowsWithMissing(view.value, flowsOf);
  const flows = flowsAround(all, isWanted);
  if (flows.length > 0) return <Part {...part} flows={flows} isTable={false} />;
  if (all.length === 0) return null;
  return (
    <Empty title="The filter hides the graph">
      No node, queue or stream with a flow matches the filter.
    </Empty>
  );
}

function isFiltered(): boolean {
  const { query, screenState } = route.value;
  return query !== "" || Boolean(screenState["role"]);
}

/** True if an end matches the filters of the route. */
function isWanted(end: End): boolean {
  const { query, screenState } = route.value;
  const peer = end.kind === "node" ? peerIn(view.value.snapshot, end.id) : undefined;
  if (peer !== undefined) return matches(peer);
  return !screenState["role"] && end.name.toLowerCase().includes(query.toLowerCase());
}

function Part(props: {
  readonly name: string;
  readonly title: string;
  readonly flows: readonly Flow[];
  readonly isTable: boolean;
}) {
  const { name, title, flows, isTable } = props;
  // The catalog does not say which queues a node used, but the graph must still show that the node is missing.
  const loose = name === "messages" ? missingNodes().filter(isWanted) : [];
  const unfolded = useSignal<readonly string[]>([]);
  const unfold = (key: string): void => {
    unfolded.value = [...unfolded.value, key];
  };
  const foldAll = (): void => {
    unfolded.value = [];
  };
  const diagram = diagramOf(flows, loose, unfolded.value);
  const { query, screenState } = route.value;
  const selection = JSON.stringify([query, screenState["role"], unfolded.value]);
  const isTooLarge = diagram.arrows.length > arrowsMax;
  return (
    <section class="topology">
      <header>
        <h2>{title}</h2>
        {unfolded.value.length > 0 && !isTable && (
          <button type="button" onClick={foldAll}>
            Fold the {name} again
          </button>
        )}
      </header>
      {isTooLarge && !isTable && (
        <p class="hint">
          {formatCount(diagram.arrows.length)} arrows are too many to draw. Filter by the name of a
          node, a queue or a stream.
        </p>
      )}
      {isTable || isTooLarge ? (
        <DataTable
          name={name}
          caption={title}
          columns={columns}
          rows={rowsOf(flows)}
          keyOf={keyOf}
        />
      ) : (
        <Drawing diagram={diagram} label={title} selection={selection} onUnfold={unfold} />
      )}
    </section>
  );
}

function missingNodes(): NodeEnd[] {
  const { missing, snapshot } = view.value;
  return missing.map(({ id }) => ({ ...nodeEnd(snapshot, id), state: "missing" }));
}

const keyOf = ({ from, to }: Flow): string => `${from.id} ${to.id}`;

/** Each member of a consumer group brings the same flow from the log to the group. A report wins over an offer. */
function rowsOf(flows: readonly Flow[]): Flow[] {
  const rateOf = flowRatesOf(flows);
  return [...Map.groupBy(flows, keyOf).values()]
    .flatMap((same) => same.slice(0, 1))
    .map((flow) => ({ ...flow, perSecond: rateOf([flow]) }));
}

function detailsOf(end: End): string | undefined {
  if (end.kind === "node") return end.part;
  const { kind, notes = [] } = end;
  return [kind, ...notes.map(({ text }) => text)].join(", ");
}

function endColumn(name: "from" | "to", title: string): Column<Flow> {
  const cell = ({ [name]: end }: Flow) => {
    const mark = markOf([end]);
    return (
      <span>
        <EndLink end={end} /> <small>{detailsOf(end)}</small> {mark && <MarkLink mark={mark} />}
      </span>
    );
  };
  return { name, title, by: (flow) => flow[name].name, cell };
}

const columns: readonly Column<Flow>[] = [
  endColumn("from", "From"),
  endColumn("to", "To"),
  { name: "verb", title: "The node", by: ({ verb }) => verb, cell: ({ verb }) => verb },
  countColumn("rate", "Rate", ({ perSecond }) => perSecond, formatRate),
];
