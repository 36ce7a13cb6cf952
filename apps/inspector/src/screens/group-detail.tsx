import { GroupLogSection } from "@mosaik/groups/internal";
import { formatBytes } from "@mosaik/primitives/internal";
import {
  formatDuration,
  formatSpan,
  type ObservedGroup,
  type ObservedMember,
} from "mosaik/internal";
import type { GroupHealth } from "mosaik/operations";
import { Fragment } from "preact";
import { commandTimesOf } from "../model/command-times.ts";
import { nameIn, writerIn } from "../model/identity.ts";
import { leaderTermsOf } from "../model/leader-terms.ts";
import { sanitize } from "../model/sanitize.ts";
import { CatchUpBar } from "../parts/catch-up.tsx";
import { type Column, countColumn, DataTable } from "../parts/data-table.tsx";
import { formatClock, formatCount, formatDateTime } from "../parts/format.ts";
import { Link, PeerLink, peerColumn } from "../parts/peer.tsx";
import { ScreenFrame, Scrolled, SectionStatus } from "../parts/states.tsx";
import { Advice, Id, SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { clock, view } from "../shell/app.ts";
import { whyNotReadGroup } from "../shell/nodes.ts";
import { GroupQueries } from "./group-queries.tsx";
import { TransferLeadership } from "./group-transfer.tsx";

const dash = "–";
const columns: readonly Column<ObservedMember>[] = [
  peerColumn("peer", "Member"),
  {
    name: "part",
    title: "Role",
    by: ({ role }) => role,
    cell: ({ peer, own, role, isReplaced }) => {
      if (isReplaced) return <strong class="bad">replaced, but still a voter</strong>;
      const gone = view.value.missing.find(({ id }) => id === peer);
      if (gone !== undefined)
        return <strong class="bad wraps">missing since {formatDateTime(gone.heardAt)}</strong>;
      const state = own?.state ?? "not inspectable";
      return state === "running" ? role : `${role} (${state})`;
    },
  },
  countColumn("term", "Term", ({ own }) => own?.term, String),
  countColumn("last", "Last", ({ own }) => own?.lastIndex),
  countColumn("committed", "Committed", ({ own }) => own?.commit),
  countColumn("applied", "Applied", ({ own }) => own?.applied),
  countColumn("lag", "Behind leader", ({ lag }) => lag),
  {
    name: "durable",
    title: "Durable",
    by: ({ own }) => (own?.durable ? 1 : 0),
    cell: ({ own }) => (own === undefined ? dash : own.durable ? "yes" : "in memory"),
  },
  {
    name: "hash",
    title: "State hash",
    by: ({ own }) => own?.checkpoint?.hash ?? "",
    cell: ({ own }) => {
      if (own === undefined) return dash;
      const { catchUp, checkpoint } = own;
      if (catchUp !== undefined) return <CatchUpBar progress={catchUp} />;
      if (checkpoint === undefined) return <NotCompared />;
      return (
        <span title={`at position ${checkpoint.position}`}>
          <code>{sanitize(checkpoint.hash.slice(0, 8))}</code>
          <small> @{formatCount(checkpoint.position)}</small>
        </span>
      );
    },
  },
];

/** The details of a group: members, elections and log. */
export function GroupDetail({ group }: { readonly group: ObservedGroup }) {
  const { leader, best, states, members } = group;
  const { snapshot } = view.value;
  const times = commandTimesOf(snapshot, group.id);
  return (
    <ScreenFrame
      title={sanitize(group.name, 60) || "A group"}
      tools={<Link screen="groups">All groups</Link>}
    >
      {!group.canCommit && <WritesStopped group={group} />}
      <dl class="figures small">
        <div>
          <dt>Leader</dt>
          <dd data-testid="leader">{leader === undefined ? "none" : nameIn(snapshot, leader)}</dd>
        </div>
        <div>
          <dt>Machine version</dt>
          <dd>{best.machineVersion ?? "unknown"}</dd>
        </div>
        <div>
          <dt>Term</dt>
          <dd>
            <code>{best.term}</code>
          </dd>
        </div>
        <div>
          <dt>Committed</dt>
          <dd>{formatCount(best.commit)}</dd>
        </div>
        {times !== undefined && (
          <div title={`based on ${formatCount(times.count)} commands since the nodes started`}>
            <dt>Command latency</dt>
            <dd>
              {formatDuration(times.p50)} <small>p99 {formatDuration(times.p99)}</small>
            </dd>
          </div>
        )}
        <div>
          <dt>Replicas</dt>
          <dd>
            <Comparison states={states} />
          </dd>
        </div>
        <div>
          <dt>Id</dt>
          <dd>
            <Id id={group.id} />
          </dd>
        </div>
      </dl>
      <DataTable
        name="members"
        caption="Members"
        columns={columns}
        rows={members}
        keyOf={({ id }) => id}
      />
      {states === "not compared" && (
        <p class="hint">
          This page compares the hashes that members take at every 256th position of the log. No
          member has passed such a position since it started, which is normal in a new or quiet
          group.
        </p>
      )}
      <TransferLeadership key={`transfer ${group.id}`} group={group} />
      <GroupQueries key={group.id} group={group} />
      <div class="columns even">
        <Elections group={group.id} ledTerm={leader === undefined ? undefined : best.term} />
        <LogTail key={group.id} group={group} />
      </div>
    </ScreenFrame>
  );
}

/** What is left of a group that no running member reports. */
export function LostGroupDetail({ group }: { readonly group: GroupHealth }) {
  const { snapshot, health } = view.value;
  const peers = health.history.groups.find(({ id }) => id === group.id)?.peers ?? [];
  return (
    <ScreenFrame
      title={sanitize(group.name, 60) || "A group"}
      tools={<Link screen="groups">All groups</Link>}
    >
      <WritesStopped group={group} />
      {peers.length > 0 && (
        <ul aria-label="Members">
          {peers.map((peer) => (
            <li key={peer}>
              <PeerLink id={peer} snapshot={snapshot} /> <strong class="bad">missing</strong>
            </li>
          ))}
        </ul>
      )}
      <Elections group={group.id} />
    </ScreenFrame>
  );
}

function WritesStopped(props: { readonly group: Pick<GroupHealth, "present" | "voters"> }) {
  const { present, voters } = props.group;
  return (
    <p class="notice error" role="alert">
      <strong>Writes have stopped.</strong> {present} of {voters} voters are present.{" "}
      {2 * present <= voters && "Start the missing members again. "}
      <Link screen="overview">See the problems and their remedies</Link>
    </p>
  );
}

/** The result of comparing the states of a group's members. */
export function Comparison({ states }: Pick<ObservedGroup, "states">) {
  if (states === "not compared") return <NotCompared />;
  return states === "differ" ? <strong class="bad">differ</strong> : <>identical</>;
}

/** Shown before the members have compared their states for the first time. */
function NotCompared() {
  return <span title="states are compared every 256 positions">not compared</span>;
}

const shownMax = 12;
/** Number of colours for members, taken from those of roles. */
const colors = 8;

/** The leaders of a group by term, as a bar and as a list. */
function Elections(props: { readonly group: string; readonly ledTerm?: number | undefined }) {
  const { events, snapshot } = view.value;
  const all = leaderTermsOf(events, props.group, props.ledTerm);
  const terms = all.slice(0, shownMax);
  const oldest = terms.at(-1)?.from ?? 0;
  const end = Math.max(clock.value, snapshot.at, oldest + 1);
  const place = (at: number): number => (100 * (at - oldest)) / (end - oldest);
  // by their first election, so that no colour changes when another member leads
  const leaders = [...new Set(all.map(({ leader }) => leader).reverse())];
  const colorOf = (leader: string | undefined): number => leaders.indexOf(leader) % colors;
  return (
    <section aria-labelledby="elections">
      <h2 id="elections">Leaders by term</h2>
      {terms.length === 0 ? (
        <p class="hint">There was no election lately.</p>
      ) : (
        <>
          <svg class="terms" viewBox="0 0 100 6" preserveAspectRatio="none" aria-hidden="true">
            {terms.map(({ term, leader, from, lostAt = end }, at) => {
              const until = at === 0 ? end : (terms[at - 1]?.from ?? end);
              const lost = Math.max(from, Math.min(until, lostAt));
              const width = Math.max(0.4, place(lost) - place(from) - 0.2);
              return leader === undefined ? null : (
                <Fragment key={term}>
                  <rect
                    class={`role-${colorOf(leader)}`}
                    x={place(from)}
                    width={width}
                    height="6"
                  />
                  {lost < until && (
                    <rect
                      class="outage"
                      x={place(lost)}
                      width={place(until) - place(lost)}
                      height="6"
                    />
                  )}
                </Fragment>
              );
            })}
          </svg>
          <ol class="log">
            {terms.map(({ term, leader, from, reporters, lostAt = end }, at) => {
              const until = Math.max(from, Math.min(lostAt, terms[at - 1]?.from ?? end));
              return (
                <li key={term}>
                  <time>{formatClock(from)}</time>
                  <span>
                    {leader !== undefined && (
                      <svg class="swatch" viewBox="0 0 22 8" aria-hidden="true">
                        <rect class={`role-${colorOf(leader)}`} width="22" height="8" rx="2" />
                      </svg>
                    )}{" "}
                    term {term}:{" "}
                    {leader === undefined ? (
                      "no leader was elected"
                    ) : (
                      <PeerLink id={leader} snapshot={snapshot} />
                    )}{" "}
                    <small>
                      for {formatSpan(until - from)}, reported by {reporters}
                    </small>
                  </span>
                </li>
              );
            })}
          </ol>
        </>
      )}
    </section>
  );
}

const entriesShown = 24;
/** The start of the tail moves in steps, so that it is not requested again for every entry. */
const step = 16;

/** The newest entries of the leader's log. */
function LogTail({ group }: { readonly group: ObservedGroup }) {
  const reporter =
    group.members.find(({ id, own }) => own && id === group.best.leader) ??
    group.members.find(({ own }) => own);
  const { snapshot } = view.value;
  const last = reporter?.own?.lastIndex ?? 0;
  const from = Math.max(1, Math.floor((last - entriesShown) / step) * step);
  const peer = reporter?.peer ?? "";
  const whyNot = whyNotReadGroup(peer, group);
  const section = useSection(peer, GroupLogSection, { group: group.id, from }, 500, !whyNot);
  return (
    <section aria-labelledby="log-tail">
      <h2 id="log-tail">Log</h2>
      {whyNot ? (
        <p class="hint">
          <Advice text={whyNot} />
        </p>
      ) : (
        <SectionStatus section={section} />
      )}
      {!whyNot && section.state === "ready" && (
        <Scrolled label="Log, newest first">
          <ol class="log">
            {[...section.value.entries]
              .reverse()
              .slice(0, entriesShown)
              .map(({ index, term, kind, bytes, commands, by }) => (
                <li key={index}>
                  <code>{index}</code>
                  <span>
                    <small>
                      {term !== group.best.term && `term ${term} · `}
                      <SafeText text={kind} max={20} /> · {formatBytes(bytes)}
                      {by !== undefined && ` · by ${nameIn(snapshot, writerIn(snapshot, by))}`}
                    </small>{" "}
                    {commands?.map((command, at) => (
                      <code key={`${index} ${at}`} class="command">
                        <SafeText text={command} max={160} />
                      </code>
                    ))}
                  </span>
                </li>
              ))}
          </ol>
        </Scrolled>
      )}
    </section>
  );
}
