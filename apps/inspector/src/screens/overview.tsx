import { DisappearedSection, DismissAction } from "@mosaik/discovery/internal";
import { isTool } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { earliestStart, formatMargin, formatSpan, hasMargin, isChecking } from "mosaik/internal";
import type { Problem } from "mosaik/operations";
import { useEffect, useRef } from "preact/hooks";
import { hasDataNodes } from "../model/data.ts";
import { groupEvents, hidesOwnEvents, isOwnEvent, isRoutine } from "../model/event-groups.ts";
import { nameIn, tagsOf } from "../model/identity.ts";
import { sectionOf } from "../model/snapshot.ts";
import { mayHaveLostMore } from "../model/streams.ts";
import { EventList } from "../parts/event-list.tsx";
import { formatCount, formatDateTime, formatLosses, formatRate } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { Link, PeerLink, RoleMark } from "../parts/peer.tsx";
import { Sparkline } from "../parts/sparkline.tsx";
import { ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { Time } from "../parts/time.tsx";
import { useRead } from "../parts/use-read.ts";
import { clock, view } from "../shell/app.ts";
import { mayActOn } from "../shell/nodes.ts";
import { route } from "../shell/route.ts";
import { figuresOf, trends } from "../shell/trends.ts";
import { SpaceNotices } from "./data/spaces.tsx";
import { DataStatus } from "./data/states.tsx";
import { lazy } from "./lazy.tsx";
import { ActivityCharts, chosenPeriod, PeriodSelect } from "./queues/activity.tsx";
import { QueueLink } from "./queues/links.tsx";
import { CommonFailures, ConsumerGroupTable, QueueTable } from "./queues/queue-list.tsx";

const eventsShown = 8;
const queuesShown = 12;

const Graph = lazy(async () => (await import("./topology/topology.tsx")).Graph);

/** The overview of the network: the verdict with its problems, the graph, and then a part for each feature that is in use. */
export function Overview() {
  const { problems, health, snapshot } = view.value;
  const { reach } = snapshot;
  const alarm = problems.find(({ severity }) => severity !== "notice");
  const calm = isChecking(health) ? "checking" : "well";
  const worst = reach === "connected" ? (alarm?.severity ?? calm) : "unknown";
  const since = earliestStart(problems);
  const hasData = hasDataNodes(snapshot);
  const listing = useRead("queues.list", { minutes: chosenPeriod().minutes }, { isOn: hasData });
  const { queues = [], consumerGroups = [] } = listing.value ?? {};
  return (
    <ScreenFrame title="Overview" tools={queues.length > 0 && <PeriodSelect />}>
      <p class={`verdict ${worst}`} data-testid="verdict">
        <span class="dot" aria-hidden="true" />
        {reach === "connected" ? health.summary : "The state of the network is unknown"}
        {since !== undefined && <small>for {formatSpan(clock.value - since)}</small>}
      </p>
      <Problems problems={problems} />
      <Graph />
      {hasData && <DataStatus of={listing} />}
      <SpaceNotices of={listing.value} />
      {queues.length > 0 && <ActivityCharts queues={queues} />}
      {queues.length + consumerGroups.length > 0 && <CommonFailures />}
      {queues.length > 0 && <BusiestQueues queues={queues} />}
      {consumerGroups.length > 0 && <ConsumerGroupTable groups={consumerGroups} />}
      <Figures />
      <div class="columns">
        <div class="stack">
          <section class="card" aria-labelledby="roles">
            <h2 id="roles">Roles, now / usual</h2>
            <Roles />
          </section>
          <Groups />
          <LastHour />
        </div>
        <RecentEvents />
      </div>
    </ScreenFrame>
  );
}

/** The queues with the most dead letters, and then those with the longest wait and the most jobs. */
function BusiestQueues({ queues }: Parameters<typeof QueueTable>[0]) {
  const busiest = queues.toSorted(
    (a, b) =>
      b.counts.failed - a.counts.failed || b.oldestWaitingMs - a.oldestWaitingMs || b.size - a.size,
  );
  return (
    <section class="part" aria-labelledby="queues">
      <header class="part-head">
        <h2 id="queues">Queues</h2>
        {queues.length > queuesShown && (
          <Link screen="queues">See all {formatCount(queues.length)}</Link>
        )}
      </header>
      <QueueTable queues={busiest.slice(0, queuesShown)} />
    </section>
  );
}

function Problems({ problems }: { readonly problems: readonly Problem[] }) {
  // A mark in a drawing links to its problem.
  const chosen = route.value.screenState["problem"];
  const list = useRef<HTMLUListElement>(null);
  useEffect(() => {
    list.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  }, [route.value]);
  if (problems.length === 0) return null;
  return (
    <ul ref={list} class="problems" aria-label="Problems, most severe first">
      {problems.map((problem) => {
        const { id, severity, title, evidence, remedy, since } = problem;
        return (
          <li key={id} data-severity={severity} aria-current={id === chosen || undefined}>
            <span class="badge">{severity}</span>
            <p>
              <strong>{title}.</strong> {sentence(evidence)}.{" "}
              <span class="hint">{withCode(sentence(remedy))}.</span>{" "}
              {since !== undefined && <small>Since {formatDateTime(since)}</small>}
            </p>
            <div class="problem-actions">
              <Dismissals of={problem} />
              <PlaceLink subject={problem.subject} />
            </div>
          </li>
        );
      })}
    </ul>
  );
}

/** The link to the screen on which a problem can be looked into and fixed. */
function PlaceLink({ subject }: Pick<Problem, "subject">) {
  const to = { selected: subject.id };
  switch (subject.kind) {
    case "queue":
      return (
        <QueueLink queue={subject.id} show={{ tab: subject.jobs ?? "workers" }}>
          See the {subject.jobs === undefined ? "workers" : `${subject.jobs} jobs`}
        </QueueLink>
      );
    case "log":
      return (
        <Link screen="logs" to={to}>
          See the event log
        </Link>
      );
    case "data":
      return <Link screen="storage">See the storage</Link>;
    case "group":
      return (
        <Link screen="groups" to={to}>
          See the group
        </Link>
      );
    case "stream":
      return (
        <Link screen="streams" to={to}>
          See the stream
        </Link>
      );
    case "node":
      return (
        <Link screen="node" to={to}>
          See the {subject.id === "" ? "nodes" : "node"}
        </Link>
      );
  }
}

/** Begins a text with a capital, unless its first word may be a name, such as `sensor-2` or `api@web`. */
function sentence(text: string): string {
  return text.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase());
}

/**
 * Buttons that declare the nodes of a problem gone for good, for operators. The server passes a dismissal on to all
 * nodes. Telling a tool is enough only if no node of the application remembers the peer.
 */
function Dismissals({ of }: { readonly of: Problem }) {
  const { missing, snapshot } = view.value;
  const gone = missing.filter(({ id }) => of.causedBy.includes(id) && of.subject.kind === "node");
  return (
    <>
      {gone.map(({ id }) => {
        const witnesses = [...snapshot.peers.values()].filter(
          (peer) => sectionOf(peer, DisappearedSection)?.[id] !== undefined,
        );
        const staying = witnesses.filter((peer) => !isTool(tagsOf(peer)));
        const remembering = (staying.length > 0 ? staying : witnesses).find((peer) =>
          mayActOn(peer.id, DismissAction),
        );
        if (remembering === undefined) return null;
        const name = nameIn(snapshot, id);
        return (
          <NodeActionButton
            key={id}
            peer={remembering.id}
            action={DismissAction}
            input={() => ({ peer: id })}
            label={`Dismiss ${name}`}
            question={`Is ${name} gone for good? It will no longer be reported as a problem.`}
            describe={() => ""}
          />
        );
      })}
    </>
  );
}

/** The figures of streams and functions, if the network has any. */
function Figures() {
  const { streams, functions } = view.value;
  const now = figuresOf(view.value);
  const figures = (
    [
      {
        name: "Subscriptions",
        value: formatCount(now.subscriptions),
        trend: "subscriptions",
        screen: "streams",
      },
      { name: "Items delivered", value: formatRate(now.items), trend: "items", screen: "streams" },
      {
        name: "Items lost in 1 h",
        value: formatLosses(now.lost, streams.some(mayHaveLostMore)),
        trend: "lost",
        screen: "streams",
      },
      {
        name: "Function calls",
        value: formatRate(now.calls),
        trend: "calls",
        screen: "functions",
      },
    ] as const
  ).filter(({ screen }) => ({ streams, functions })[screen].length > 0);
  if (figures.length === 0) return null;
  return (
    <dl class="figures">
      {figures.map(({ name, value, trend, screen }) => (
        <div key={name}>
          <dt>
            <Link screen={screen}>{name}</Link>
          </dt>
          <dd>{value}</dd>
          <dd>
            <Sparkline values={trends.value[trend]} label={`${name} in the last minutes`} />
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Roles() {
  return (
    <ul class="roles">
      {view.value.health.roles.map(({ role, now, usual }) => (
        <li key={role}>
          <Link screen="topology" to={{ screenState: { role } }}>
            <RoleMark role={role} />
            <SafeText text={role} />
            <span class={`number ${now < usual ? "short" : ""}`}>
              {now} / {usual}
            </span>
          </Link>
        </li>
      ))}
    </ul>
  );
}

/** The application's own groups. The verdict speaks for the group of the data nodes. */
function Groups() {
  const { health, snapshot } = view.value;
  const groups = health.groups.filter(({ name }) => spaceOfMachine(name) === undefined);
  if (groups.length === 0) return null;
  return (
    <section class="card" aria-labelledby="margins">
      <h2 id="margins">Groups</h2>
      <ul class="margins">
        {groups.map((group) => (
          <li key={group.id}>
            <Link screen="groups" to={{ selected: group.id }}>
              <SafeText text={group.name} max={40} />
            </Link>
            {group.leader === undefined ? (
              <strong class="bad">no leader</strong>
            ) : (
              <PeerLink id={group.leader} snapshot={snapshot} />
            )}
            <small class={hasMargin(group) ? "" : "short"}>{formatMargin(group)}</small>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The problems that are over. */
function LastHour() {
  const { pastProblems } = view.value;
  if (pastProblems.length === 0) return null;
  return (
    <section class="card" aria-labelledby="past">
      <h2 id="past">Resolved in the last hour</h2>
      <ul class="margins">
        {pastProblems.map(({ id, title, endedAt }) => (
          <li key={`${id} ${endedAt?.getTime()}`}>
            <span>{title}</span>
            <Time at={endedAt} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function RecentEvents() {
  const { events, snapshot } = view.value;
  const hidesOwn = hidesOwnEvents(snapshot, events);
  const groups = groupEvents(
    events,
    eventsShown,
    (event) => !isRoutine(event) && !(hidesOwn && isOwnEvent(event, snapshot.me)),
    snapshot,
  );
  if (groups.length === 0) return null;
  return (
    <section aria-labelledby="newest">
      <h2 id="newest">Recent events</h2>
      <EventList eventGroups={groups} snapshot={snapshot} label="Recent events, newest first" />
    </section>
  );
}

/** Shows the commands that a text quotes in backticks as code. */
function withCode(text: string) {
  return text
    .split(/`([^`]+)`/)
    .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>));
}
