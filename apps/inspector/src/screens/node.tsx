import { CatalogEntrySection } from "@mosaik/discovery/internal";
import { GroupsSection } from "@mosaik/groups/internal";
import { formatBytes, isId } from "@mosaik/primitives/internal";
import { StreamsSection } from "@mosaik/streams/internal";
import { ConnectionsSection, NodeSection } from "@mosaik/transport";
import { LogNamespacesAction, LogsSection, RefusalsSection } from "@mosaik/transport/internal";
import { useSignal } from "@preact/signals";
import { clockAheadMs, formatDuration } from "mosaik/internal";
import { dialsOf } from "../model/dials.ts";
import { nameIn, peersOf, tagsOf, wholeNameIn } from "../model/identity.ts";
import { reportOf } from "../model/reports.ts";
import { type Peer, sectionOf } from "../model/snapshot.ts";
import { type Column, countColumn, DataTable } from "../parts/data-table.tsx";
import { formatClock, formatCount, formatDateTime } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { Link, PeerFacts, peerColumn, Tags } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { route } from "../shell/route.ts";
import { matches } from "./nodes/filter.ts";
import { NodeTable } from "./nodes/node-table.tsx";
import { WhyNotConnected } from "./nodes/why-not-connected.tsx";

/** Explains that a node is not there. */
function Absent({ id }: { readonly id: string }) {
  const missing = view.value.missing.find((peer) => peer.id === id);
  if (missing === undefined) {
    return (
      <Empty title="This node is not in the network">It has left, or it has not joined yet.</Empty>
    );
  }
  return (
    <Empty title={`Missing since ${formatDateTime(missing.heardAt)}`}>
      It disappeared without leaving gracefully: it crashed, froze or was cut off. Start it again,
      or check its connection. Its tags were <Tags of={tagsOf(missing)} />
    </Empty>
  );
}

/** The list of nodes, or the details of the selected one. */
export function NodeScreen() {
  const { snapshot } = view.value;
  const { selected } = route.value;
  if (selected === "") {
    const peers = [...peersOf(snapshot), ...view.value.missing].filter(matches);
    return (
      <ScreenFrame title="Nodes">
        <NodeTable peers={peers} />
      </ScreenFrame>
    );
  }
  const peer = snapshot.peers.get(selected);
  return (
    <ScreenFrame
      title={wholeNameIn(snapshot, selected)}
      tools={<Link screen="node">All nodes</Link>}
    >
      {peer === undefined ? (
        <Absent id={selected} />
      ) : (
        <div class="columns even node-page">
          <Identity peer={peer} />
          <Streams peer={peer} />
          <Memberships peer={peer} />
          <Connections peer={peer} />
          <Dials peer={peer} />
          <WhyNotConnected id={peer.id} />
        </div>
      )}
    </ScreenFrame>
  );
}

/** The identity, addresses and versions of a node. */
function Identity({ peer }: { readonly peer: Peer }) {
  const node = sectionOf(peer, NodeSection);
  const drift = clockAheadMs(reportOf(peer));
  const versions = Object.entries(node?.packages ?? {});
  return (
    <section aria-labelledby="identity">
      <h2 id="identity">Identity</h2>
      <dl class="facts">
        <PeerFacts peer={peer} />
        <dt>Addresses</dt>
        <dd>
          {(node?.addresses ?? peer.entry?.addresses ?? []).map((address) => (
            <div key={address}>
              <code>
                <SafeText text={address} />
              </code>
            </div>
          ))}
        </dd>
        {node !== undefined && (
          <>
            <dt>Clock</dt>
            <dd>
              {drift === undefined ? "–" : `${Math.round(drift)} ms from the clock of this page`}
            </dd>
            <dt>Versions</dt>
            <dd>
              <Tags of={versions.map(([name, version]) => `${name} ${version}`)} />
            </dd>
          </>
        )}
        <SignedEntry peer={peer} />
      </dl>
      <Logs peer={peer} />
    </section>
  );
}

/** The catalog entry in the inspector's own node, with its verified signature. */
function SignedEntry({ peer }: { readonly peer: Peer }) {
  const { me } = view.value.snapshot;
  const section = useSection(me, CatalogEntrySection, { peer: peer.id }, 5_000);
  if (section.state !== "ready") return null;
  const { signature, signed } = section.value;
  return (
    <>
      <dt>Signed entry</dt>
      <dd>
        {signature}
        {signed !== undefined && `, ${signed.byteLength} bytes`}
      </dd>
    </>
  );
}

function Logs({ peer }: { readonly peer: Peer }) {
  const section = useSection(peer.id, LogsSection, undefined, 2_000);
  const wanted = useSignal<string | undefined>(undefined);
  if (section.state !== "ready") return null;
  const { namespaces } = section.value;
  const next = wanted.value ?? namespaces;
  return (
    <NodeActionButton
      peer={peer.id}
      action={LogNamespacesAction}
      input={() => ({ namespaces: next })}
      label="Change log level"
      question={`Set this node's logging to ${next === "" ? "off" : next}?`}
      describe={(output) => `logs ${output.namespaces || "nothing"}`}
    >
      <label>
        Log{" "}
        <input
          value={next}
          placeholder="mosaik:*"
          onInput={(event) => {
            wanted.value = event.currentTarget.value;
          }}
        />
      </label>
    </NodeActionButton>
  );
}

/** The streams that a node produces and consumes. */
function Streams({ peer }: { readonly peer: Peer }) {
  const reported = sectionOf(peer, StreamsSection);
  const all = [
    ...Object.values(reported?.produced ?? {}).map(({ name, stream, consumers, sequence }) => {
      const bytes = Object.values(consumers).reduce((sum, one) => sum + one.bytes, 0);
      return {
        way: "→",
        does: "produces",
        name,
        stream,
        others: Object.keys(consumers).length,
        items: sequence,
        bytes,
      };
    }),
    ...Object.values(reported?.consumed ?? {}).map(({ name, stream, producers, items, bytes }) => {
      return {
        way: "←",
        does: "consumes",
        name,
        stream,
        others: Object.keys(producers).length,
        items,
        bytes,
      };
    }),
  ];
  if (all.length === 0) return null;
  return (
    <section aria-labelledby="streams">
      <h2 id="streams">Streams</h2>
      <ul class="flows">
        {all.map(({ way, does, name, stream, others, items, bytes }, at) => (
          <li key={`${does} ${stream} ${at}`}>
            <span class="way" title={does}>
              {way}
            </span>
            <Link screen="streams" to={{ selected: stream }}>
              <SafeText text={name} max={40} />
            </Link>
            <small>
              {does === "produces" ? "to" : "from"} {others}
            </small>
            <span class="number">
              {formatCount(items)} · {formatBytes(bytes)}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The groups of a node. */
function Memberships({ peer }: { readonly peer: Peer }) {
  const reported = sectionOf(peer, GroupsSection);
  const all = Object.entries(reported ?? {});
  const names = new Map(view.value.groups.map(({ id, name }) => [id, name]));
  if (all.length === 0) return null;
  return (
    <section aria-labelledby="memberships">
      <h2 id="memberships">Groups</h2>
      <ul class="flows">
        {all.map(([id, { machine, role, applied, state }]) => (
          <li key={id}>
            <Link screen="groups" to={{ selected: id }}>
              <SafeText text={names.get(id) ?? machine} max={40} />
            </Link>
            <small>{state === "running" ? role : state}</small>
            <span class="number">{formatCount(applied)} applied</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

interface ConnectionRow {
  readonly id: string;
  readonly direction: string;
  readonly path: string;
  readonly rttMs: number;
  readonly links: number;
  readonly bytes: number;
}

const columns: readonly Column<ConnectionRow>[] = [
  peerColumn("id", "Peer"),
  {
    name: "way",
    title: "Opened",
    by: ({ direction }) => direction,
    cell: ({ direction }) => direction,
  },
  { name: "path", title: "Path", by: ({ path }) => path, cell: ({ path }) => path },
  countColumn("rtt", "Round trip", ({ rttMs }) => rttMs, formatDuration),
  countColumn("links", "Links", ({ links }) => links),
  countColumn("bytes", "Traffic", ({ bytes }) => bytes, formatBytes),
];

/** The connections of a node. */
function Connections({ peer }: { readonly peer: Peer }) {
  const reported = sectionOf(peer, ConnectionsSection);
  const rows = Object.entries(reported ?? {}).map(([id, { direction, path, rttMs, protocols }]) => {
    const all = Object.values(protocols);
    const links = all.reduce((sum, one) => sum + one.links, 0);
    const bytes = all.reduce((sum, one) => sum + one.bytesSent + one.bytesReceived, 0);
    return { id, direction, path, rttMs, links, bytes };
  });
  return (
    <section aria-labelledby="connections" class="wide">
      <h2 id="connections">Connections</h2>
      {reported === undefined ? (
        <p class="hint">This node does not provide this information.</p>
      ) : (
        <DataTable
          name="connections"
          caption="Connections"
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
        />
      )}
    </section>
  );
}

/** Recent attempts to connect, by this node and by others that it refused. */
function Dials({ peer }: { readonly peer: Peer }) {
  const dials = dialsOf(peer, view.value.snapshot).slice(0, 20);
  const refusals = sectionOf(peer, RefusalsSection) ?? [];
  return (
    <section aria-labelledby="dials" class="wide">
      <h2 id="dials">Attempts to connect</h2>
      {dials.length === 0 && <p class="hint">None recently.</p>}
      <ol class="log">
        {dials.map(({ target, at, ok, code, reason = "", tookMs, tried = [] }) => (
          <li key={`${target} ${at}`} class={ok ? "" : "bad"}>
            <time>{formatClock(at)}</time>
            <span>
              {ok ? "connected to" : "failed to connect to"}{" "}
              {/* A seed is dialled by its address, before its id is known. */}
              <SafeText
                text={isId(target) ? nameIn(view.value.snapshot, target) : target}
                max={60}
              />
              {ok ? ` in ${Math.round(tookMs)} ms` : ": "}
              {!ok && <SafeText text={tried[0]?.reason ?? (reason || code || "")} />}
            </span>
          </li>
        ))}
        {refusals.slice(-10).map(({ at, peer: from, reason, text = "" }) => (
          <li key={`${from} ${at}`} class="bad">
            <time>{formatClock(at)}</time>
            <span>
              refused <SafeText text={nameIn(view.value.snapshot, from)} max={60} />:{" "}
              <SafeText text={`${reason} ${text}`} />
            </span>
          </li>
        ))}
      </ol>
    </section>
  );
}
