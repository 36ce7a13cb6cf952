import { DisappearedSection, DismissAction } from "@mosaik/discovery";
import { earliestStart, formatMargin, formatSpan, hasMargin, sumOf } from "mosaik/internal";
import type { Problem } from "mosaik/operations";
import { groupEvents, isOwnEvent, isRoutine } from "../model/event-groups.ts";
import { nameIn, peersOf } from "../model/identity.ts";
import { sectionOf } from "../model/snapshot.ts";
import { lostOf } from "../model/streams.ts";
import { EventList } from "../parts/event-list.tsx";
import { formatClock, formatCount, formatRate } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { Link, PeerLink, RoleMark } from "../parts/peer.tsx";
import { Sparkline } from "../parts/sparkline.tsx";
import { ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { clock, view } from "../shell/app.ts";
import { mayActOn } from "../shell/nodes.ts";
import { trends } from "../shell/trends.ts";

const eventsShown = 20;

/** The overview of the network: the verdict, problems, figures and last events. */
export function Overview() {
  const { problems, health, events, snapshot } = view.value;
  const hasOthers = events.some(({ peer }) => peer !== snapshot.me);
  const { reach } = snapshot;
  const worst = reach === "connected" ? (problems[0]?.severity ?? "well") : "unknown";
  const since = earliestStart(problems);
  return (
    <ScreenFrame title="Overview">
      <p class={`verdict ${worst}`} data-testid="verdict">
        <span class="dot" aria-hidden="true" />
        {reach === "connected" ? health.summary : "The state of the network is unknown"}
        {since !== undefined && <small>for {formatSpan(clock.value - since)}</small>}
      </p>
      <Problems problems={problems} />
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
        <section aria-labelledby="newest">
          <h2 id="newest">Recent events</h2>
          <EventList
            eventGroups={groupEvents(
              events,
              eventsShown,
              (event) => !isRoutine(event) && (!hasOthers || !isOwnEvent(event, snapshot.me)),
            )}
            snapshot={snapshot}
            label="Recent events, newest first"
          />
        </section>
      </div>
    </ScreenFrame>
  );
}

const screenOf = { node: "node", group: "groups", stream: "streams" } as const;

const formatSecond = (at: number): string => formatClock(at).slice(0, 8);

function Problems({ problems }: { readonly problems: readonly Problem[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="problems" aria-label="Problems, most severe first">
      {problems.map((problem) => {
        const { id, severity, title, evidence, remedy, since, endedAt, subject } = problem;
        return (
          <li key={id} class={severity}>
            <Link screen={screenOf[subject.kind]} to={{ selected: subject.id }}>
              <span class="badge">{severity}</span>
              <strong>{title}</strong>
              <span>{evidence}</span>
              {since !== undefined && <span class="since">since {formatSecond(since)}</span>}
              {endedAt !== undefined && <span class="since">over at {formatSecond(endedAt)}</span>}
              <span class="remedy">→ {withCode(remedy)}</span>
            </Link>
            <div class="deeds">
              <Dismissals of={problem} />
            </div>
          </li>
        );
      })}
    </ul>
  );
}

/** Buttons that declare the nodes of a problem gone for good, for operators. */
function Dismissals({ of }: { readonly of: Problem }) {
  const { missing, snapshot } = view.value;
  const gone = missing.filter(({ id }) => of.causedBy.includes(id) && of.id.startsWith("node "));
  return (
    <>
      {gone.map(({ id }) => {
        const remembering = [...snapshot.peers.values()].find(
          (peer) =>
            mayActOn(peer.id, DismissAction) &&
            sectionOf(peer, DisappearedSection)?.[id] !== undefined,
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

function Figures() {
  const { snapshot, streams, health } = view.value;
  const subscriptions = streams.flatMap((stream) => stream.subscriptions);
  const rate = sumOf(subscriptions.map(({ itemsPerSecond }) => itemsPerSecond));
  const commits = sumOf(health.groups.map(({ commitsPerSecond }) => commitsPerSecond));
  const lost = streams.reduce((sum, stream) => sum + lostOf(stream), 0);
  const figures = [
    {
      name: "Nodes",
      value: formatCount(peersOf(snapshot).length),
      course: "nodes",
      screen: "topology",
    },
    {
      name: "Subscriptions",
      value: formatCount(subscriptions.length),
      course: "subscriptions",
      screen: "streams",
    },
    { name: "Items", value: formatRate(rate), course: "items", screen: "streams" },
    { name: "Lost in 1 h", value: formatCount(lost), course: "dropped", screen: "streams" },
    { name: "Commits", value: formatRate(commits), course: "commits", screen: "groups" },
  ] as const;
  return (
    <dl class="figures">
      {figures.map(({ name, value, course, screen }) => (
        <div key={name}>
          <dt>
            <Link screen={screen}>{name}</Link>
          </dt>
          <dd>{value}</dd>
          <dd class="course">
            <Sparkline values={trends.value[course]} label={`${name} in the last minutes`} />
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
            <SafeText text={role} max={24} />
            <span class={`number ${now < usual ? "short" : ""}`}>
              {now} / {usual}
            </span>
          </Link>
        </li>
      ))}
    </ul>
  );
}

function Groups() {
  const { health, snapshot } = view.value;
  if (health.groups.length === 0) return null;
  return (
    <section class="card" aria-labelledby="margins">
      <h2 id="margins">Groups</h2>
      <ul class="margins">
        {health.groups.map((group) => (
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
        {pastProblems.map(({ id, title, since, endedAt = 0 }) => (
          <li key={`${id} ${endedAt}`}>
            <span>{title}</span>
            <small>
              {since !== undefined && `${formatSecond(since)} – `}
              {formatSecond(endedAt)}
            </small>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Shows the commands that a text quotes in backticks as code. */
function withCode(text: string) {
  return text
    .split(/`([^`]+)`/)
    .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>));
}
