import { isId, isTool } from "@mosaik/primitives/internal";
import { formatAddress } from "@mosaik/transport/internal";
import type { ObservedGroup } from "mosaik/internal";
import { type Absence, Absences } from "./absences.ts";
import type { NodeEvent } from "./fact.ts";
import { isFormerRun, nameIn, nameLengths, peerOfMember, tagsOf, wholeNameIn } from "./identity.ts";
import { sanitize } from "./sanitize.ts";
import { emptySnapshot, type Snapshot } from "./snapshot.ts";

/** An event that was reported by one or more nodes, once or more often. */
export interface EventGroup {
  /** The first report. */
  readonly event: NodeEvent;
  /** The peer that the event is about: the one that left, leads or cannot be reached, or else the reporter. */
  readonly subject: string;
  readonly reporters: number;
  readonly reports: readonly NodeEvent[];
  /** Time without a leader before this election, ms. */
  readonly leaderlessMs: number | undefined;
  readonly tone: "plain" | "good" | "bad";
}

type Draft = {
  event: NodeEvent;
  readonly reports: NodeEvent[];
};

/** Reports of the same event within this time are grouped, ms; failed dials are repeated for longer. */
const groupingMs = 10_000;
const dialsMs = 120_000;

/**
 * Groups reports of the same event and returns the newest groups first. An election is one event, and so is a departure
 * with all that follows from it. The nodes that a newcomer finds have not joined, so those reports are left out.
 */
export function groupEvents(
  events: readonly NodeEvent[],
  max: number,
  matches: (event: NodeEvent) => boolean = () => true,
  snapshot: Snapshot = emptySnapshot,
): EventGroup[] {
  const elections = events.filter(({ name }) => name === "group.leader-changed");
  const found: Draft[] = [];
  const absences = new Absences(events, snapshot);
  // A filter may hide a departure, and then shows what has followed from it.
  const listed = new Set(
    events
      .filter((event) => event.name === "peer.departed" && matches(event))
      .map((event) => absences.behind(event)),
  );
  const open = new Map<string | Absence, Draft>();
  for (let at = events.length - 1; at >= 0; at--) {
    const event = events[at];
    if (event === undefined || !matches(event) || isPartOfElection(event, elections)) continue;
    if (absences.isFinding(event)) continue;
    const absence = absences.behind(event);
    const isDeparture = event.name === "peer.departed";
    if (absence !== undefined && !isDeparture && listed.has(absence)) continue;
    const key = (isDeparture && absence) || groupingKeyOf(event, subjectOf(event, absences));
    const known = open.get(key);
    const withinMs = event.name === "dial.failed" ? dialsMs : groupingMs;
    if (known !== undefined && (key === absence || known.event.at - event.at < withinMs)) {
      known.reports.push(event);
      known.event = event;
      continue;
    }
    if (found.length >= max) break;
    const group = { event, reports: [event] };
    found.push(group);
    open.set(key, group);
  }
  return found
    .sort((a, b) => b.event.at - a.event.at)
    .map(({ event, reports }) => ({
      event,
      subject: subjectOf(event, absences),
      reports,
      reporters: new Set(reports.map(({ peer }) => peer)).size,
      tone: toneOf(event),
      leaderlessMs: leaderlessMs(event, events),
    }));
}

/** True for the loss of a leader and the changes of roles around the election of the next one. */
function isPartOfElection(
  { name, at, facts }: NodeEvent,
  elections: readonly NodeEvent[],
): boolean {
  if (name !== "group.leader-lost" && name !== "group.role-changed") return false;
  if (facts["role"] === "learner" || facts["role"] === "observer") return false;
  return elections.some(
    (other) => other.facts["group"] === facts["group"] && Math.abs(other.at - at) < groupingMs,
  );
}

/** The time from the first report that the former leader was lost. */
function leaderlessMs(event: NodeEvent, events: readonly NodeEvent[]): number | undefined {
  if (event.name !== "group.leader-changed") return undefined;
  const lost = events.find(
    ({ name, at, facts }) =>
      name === "group.leader-lost" &&
      facts["group"] === event.facts["group"] &&
      at <= event.at &&
      event.at - at < groupingMs,
  );
  return lost && event.at - lost.at;
}

/** True for connections that come and go as they are needed, and for the offers that nodes change as they work. */
export function isRoutine({ name, facts }: NodeEvent): boolean {
  return (
    name === "peer.updated" ||
    name === "connection.opened" ||
    (name === "connection.closed" && facts["reason"] === "idle")
  );
}

/**
 * True if an event is only about the inspector's node: its connections, and the peers that it met or lost. Other
 * nodes report those that joined or disappeared too.
 */
export function isOwnEvent({ name, peer, facts }: NodeEvent, me: string): boolean {
  if (name.startsWith("peer.") || name === "dial.failed") return peer === me;
  return name.startsWith("connection.") && (peer === me || facts["peer"] === me);
}

/**
 * True if the events for which {@link isOwnEvent} holds are left out. They stay if no other node has reported anything,
 * and if the inspector is mounted on one of the application's nodes, whose events count like those of any other node.
 */
export function hidesOwnEvents({ me, peers }: Snapshot, events: readonly NodeEvent[]): boolean {
  return isTool(tagsOf(peers.get(me))) && events.some(({ peer }) => peer !== me);
}

/** The peer that an event is about. */
function subjectOf(event: NodeEvent, absences: Absences): string {
  const { name, peer, facts } = event;
  const { peer: about, leader, producer } = facts;
  if (name === "stream.connected" && typeof producer === "string") return producer;
  const isAbout = name.startsWith("peer.") || name === "connection.closed";
  if (isAbout && typeof about === "string") return about;
  if (name === "dial.failed") return absences.dialledBy(event) ?? peer;
  if (name !== "group.leader-changed" || typeof leader !== "string") return peer;
  return peerOfMember(leader);
}

/** The key for grouping: events with the same key within a short time belong together. */
function groupingKeyOf({ name, peer, sequence, facts }: NodeEvent, subject: string): string {
  if (name.startsWith("peer.") || name === "connection.closed") return `${name} ${subject}`;
  if (name === "dial.failed")
    return `${name} ${subject === peer ? String(facts["target"]) : subject}`;
  // both ends of a subscription report it
  if (name === "stream.connected" || name === "stream.subscribed")
    return `subscription ${facts["stream"]} ${subject} ${facts["consumer"] ?? peer}`;
  if (/^group\.(leader|members)-/.test(name)) return `${name} ${Object.values(facts).join()}`;
  return `${peer} ${sequence}`;
}

/** Whether an event is good or bad news. A node that leaves gracefully, as in every deploy, is neither. */
export function toneOf({ name, facts }: NodeEvent): EventGroup["tone"] {
  if (name === "peer.departed" && facts["reason"] === "left") return "plain";
  if (/departed|refused|lost|halted|conflict|alarm|offline|failed/.test(name)) return "bad";
  return /discovered|subscribed|online|leader/.test(name) ? "good" : "plain";
}

// Maps, since a peer may send an event with the name `constructor`.
const phrases: ReadonlyMap<string, string> = new Map(
  Object.entries<string>({
    "peer.discovered": "joined the network",
    "peer.updated": "updated its catalog entry",
    "group.leader-lost": "lost its leader",
    "group.alarm": "raises an alarm",
  }),
);

/** Describes an event. `fact` formats a fact or the `reporter`, with names in place of ids. */
type Sentence = (group: EventGroup, fact: (name: string) => string, snapshot: Snapshot) => string;

/** Sentences for the most frequent events. */
const sentences: ReadonlyMap<string, Sentence> = new Map(
  Object.entries<Sentence>({
    "stream.subscribed": (_, fact) => `sends ${fact("stream")} to ${fact("consumer")}`,
    "peer.departed": ({ event: { facts } }, fact) =>
      facts["reason"] === "left" ? "left the network" : `disappeared: ${fact("reason")}`,
    "connection.opened": (_, fact) => `is connected to ${fact("peer")}`,
    "connection.closed": ({ event: { facts }, reporters }, fact) => {
      const isOne = reporters === 1;
      const lost = isOne ? `its connection to ${fact("reporter")}` : "its connections";
      return `lost ${lost}${facts["reason"] === "lost" ? "" : `: ${fact("reason")}`}`;
    },
    "connection.refused": (_, fact) =>
      `refused a connection from ${fact("peer")}: ${fact("reason")}`,
    "stream.refused": (_, fact) =>
      `is not sending ${fact("stream")} to ${fact("consumer")}: ${fact("reason")}`,
    "stream.too-slow": (_, fact) =>
      `disconnected ${fact("consumer")}, which fell too far behind on ${fact("stream")}`,
    "stream.returned": (_, fact) =>
      `gives the items of ${fact("stream")} that ${fact("consumer")} did not acknowledge (${fact("items")}) to other members of ${fact("group")}`,
    "stream.connected": (_, fact) => `sends ${fact("stream")} to ${fact("reporter")}`,
    "stream.disconnected": ({ event: { facts } }, fact) => {
      const reason = facts["reason"] === undefined ? "" : `: ${fact("reason")}`;
      return `no longer receives ${fact("stream")} from ${fact("producer")}${reason}`;
    },
    "group.members-changed": (_, fact) => {
      const members = fact("members") === "1" ? "1 member" : `${fact("members")} members`;
      const voters = fact("voters") === "1" ? "1 voter" : `${fact("voters")} voters`;
      return `reports ${members} and ${voters} in ${fact("group")}`;
    },
    "group.leader-changed": ({ event, leaderlessMs: ms }, fact) => {
      const gap = ms === undefined ? "" : ` after ${(ms / 1_000).toFixed(1)} s without a leader`;
      return `leads ${fact("group")} (term ${event.facts["term"]})${gap}`;
    },
    "data.hand-over": (_, fact) => `hands over the leadership of ${fact("group")}, as planned`,
    "group.hand-over": (_, fact) =>
      `is asked by an operator to hand ${fact("group")} over to ${fact("to")}`,
    "group.role-changed": ({ event: { facts } }, fact) =>
      `became ${facts["role"] === "observer" ? "an" : "a"} ${fact("role")} in ${fact("group")}`,
    "dial.failed": ({ event, subject, reporters, reports }, fact, snapshot) => {
      const tries = `${reporters} ${reporters === 1 ? "node" : "nodes"} tried ${timesOf(reports.length)}`;
      // If the target is no known peer, the subject is the reporter.
      if (subject === event.peer) return `cannot reach ${fact("target")}: ${tries}`;
      return `${isFormerRun(snapshot, subject) ? "(former run) " : ""}cannot be reached: ${tries}`;
    },
  }),
);

function timesOf(count: number): string {
  return count === 1 ? "once" : `${count} times`;
}

/** Describes an event in words, with names instead of ids. */
export function describeEvent(
  group: EventGroup,
  snapshot: Snapshot,
  groups: readonly ObservedGroup[],
): string {
  const { event, subject } = group;
  const sentence = sentences.get(event.name);
  const factNamed = (name: string): string => {
    const fact = (name === "reporter" ? event.peer : event.facts[name]) ?? "?";
    return factOf(name === "target" ? formatAddress(String(fact)) : fact, snapshot, groups);
  };
  if (sentence !== undefined) return sentence(group, factNamed, snapshot);
  // The peer is more useful than its address.
  const isKnown = typeof event.facts["peer"] === "string";
  const facts = Object.entries(event.facts).filter(
    ([name, value]) => value !== subject && !(isKnown && name === "address"),
  );
  const parts = facts.map(
    ([name, value]) => `${sanitize(name, 24)} ${factOf(value, snapshot, groups)}`,
  );
  const phrase = phrases.get(event.name) ?? sanitize(event.name, 60);
  return parts.length === 0 ? phrase : `${phrase}: ${parts.join(", ")}`;
}

/** The note that follows the description of an event which several nodes have reported. A failed dial has its own count. */
export function describeReporters({ event, reporters }: EventGroup): string {
  return reporters > 1 && event.name !== "dial.failed" ? ` · reported by ${reporters}` : "";
}

/** True if the line of an event contains a text, in upper or lower case. The subject counts with its whole name. */
export function showsText(
  group: EventGroup,
  text: string,
  snapshot: Snapshot,
  groups: readonly ObservedGroup[],
): boolean {
  const what = describeEvent(group, snapshot, groups) + describeReporters(group);
  const names = [
    wholeNameIn(snapshot, group.subject),
    nameIn(snapshot, group.subject, nameLengths.narrow),
  ];
  return names.some((name) => `${name} ${what}`.toLowerCase().includes(text.toLowerCase()));
}

function factOf(
  value: string | number | boolean,
  snapshot: Snapshot,
  groups: readonly ObservedGroup[],
): string {
  if (typeof value !== "string") return String(value);
  const group = groups.find(({ id }) => id === value);
  if (group !== undefined) return sanitize(group.name, 40);
  const peer = peerOfMember(value);
  return isId(peer) ? nameIn(snapshot, peer) : sanitize(value, 60);
}
