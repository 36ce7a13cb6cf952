import { type GroupLogEntry, GroupLogSection } from "@mosaik/groups/internal";
import { Deadline, formatBytes } from "@mosaik/primitives/internal";
import { formatMargin, memberCountOf, type ObservedMember } from "mosaik/internal";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectToRead, patienceMs } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { showListing } from "../../network/listing.ts";
import { readDisappeared } from "../../network/names.ts";
import { peerLabel, writerLabel } from "../../output/peer-label.ts";
import { type Column, formatCount, notice, Printer, shortenId } from "../../output/printer.ts";
import { marginStyle } from "../../terminal/overview.ts";
import { type CatchingUp, catchUpColumns } from "./catch-up.ts";
import {
  findGroup,
  type GroupView,
  memberLabel,
  readGroup,
  readGroups,
  silenceWarning,
} from "./views.ts";

interface GroupRow {
  readonly [name: string]: unknown;
  readonly group: string;
  readonly name: string;
  readonly machine: string;
  /** The version of the machine that is in force. */
  readonly machineVersion: number | undefined;
  readonly members: number;
  readonly voters: number;
  readonly observers: number;
  readonly leader: string | undefined;
  readonly leaderName: string | undefined;
  readonly term: number;
  readonly committed: number;
  /**
   * How many more voters can fail before writes stop. It is negative if writes have already
   * stopped.
   */
  readonly mayLose: number;
  readonly dependsOnOneHost: boolean;
  readonly canCommit: boolean;
}

/** Lists the groups of the network. */
export async function listGroups(environment: Environment, options: ListFlags): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const { groups, unseen } = await readGroups(environment, options, session);
    printer.list("groups", groups.map(groupRow), groupColumns);
    if (unseen) notice(environment, options, unseen.text);
  });
}

function groupRow(group: GroupView): GroupRow {
  const { id, name, best, voters, observers, leader, mayLose, canCommit } = group;
  return {
    group: id,
    name,
    machine: name,
    machineVersion: best.machineVersion,
    members: memberCountOf(group),
    voters,
    observers,
    leader,
    leaderName: leader === undefined ? undefined : peerLabel(leader),
    term: best.term,
    committed: best.commit,
    mayLose,
    dependsOnOneHost: group.dependsOnOneHost,
    canCommit,
  };
}

const groupColumns: readonly Column<GroupRow>[] = [
  {
    title: "ID",
    of: ({ group }) => shortenId(group),
    full: ({ group }) => group,
    style: () => "cyan",
  },
  { title: "NAME", of: ({ name }) => name },
  {
    title: "VERSION",
    importance: 1,
    of: ({ machineVersion }) => formatCount(machineVersion),
    align: "right",
  },
  { title: "MEMBERS", importance: 2, of: ({ members }) => String(members), align: "right" },
  { title: "VOTERS", importance: 2, of: ({ voters }) => String(voters), align: "right" },
  { title: "OBSERVERS", importance: 1, of: ({ observers }) => String(observers), align: "right" },
  {
    title: "LEADER",
    importance: 3,
    of: ({ leaderName }) => leaderName ?? "",
    full: ({ leader }) => leader ?? "",
  },
  { title: "TERM", importance: 1, of: ({ term }) => String(term), align: "right" },
  { title: "COMMITTED", importance: 1, of: ({ committed }) => String(committed), align: "right" },
  { title: "FAULT TOLERANCE", holds: "prose", of: formatMargin, style: marginStyle },
];

interface MemberRow extends CatchingUp {
  readonly [name: string]: unknown;
  readonly peer: string;
  readonly name: string;
  readonly role: string;
  readonly voting: boolean;
  readonly bonded: boolean;
  /** How many log entries the member is behind the leader. */
  readonly trails?: number;
  /** Reported only by the member itself. */
  readonly term?: number;
  readonly machineVersion?: number | undefined;
  readonly lastPosition?: number;
  readonly committed?: number;
  readonly applied?: number;
  readonly checkpoint?: { readonly position: number; readonly hash: string };
  /** Number of observers that receive committed entries from it. */
  readonly observers?: number;
}

/** Prints the members of a group, the observers that allow inspection, and the progress of each. */
export async function groupStatus(
  environment: Environment,
  nameOrId: string,
  options: ListFlags & { readonly check?: true | undefined },
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    // A neighbour knows the names of lost members, but it may be outside the group, and silent.
    using brief = new Deadline(session.clock, patienceMs, { signal: session.deadline });
    const [{ groups, unseen }] = await Promise.all([
      readGroups(environment, options, session, nameOrId),
      readDisappeared(environment, options, { ...session, deadline: brief.signal }),
    ]);
    const group = findGroup(groups, nameOrId, unseen);
    const rows = memberRows(group);
    printer.list("members", rows, [...memberColumns, ...catchUpColumns(rows)]);
    const warning = silenceWarning(unseen);
    if (warning !== undefined) notice(environment, options, warning);
    const { problems } = group;
    const text = [formatMargin(group), ...problems.map(({ title }) => title)].join("; ");
    if (options.check && problems.length > 0) throw new CliError("UNHEALTHY", text);
    notice(environment, options, text);
  });
}

function memberRows({ members }: GroupView): MemberRow[] {
  const rows = members.map(memberRow);
  return rows.sort((a, b) => (a.peer < b.peer ? -1 : 1));
}

/** The row of a member in `groups status`. */
export function memberRow(member: ObservedMember): MemberRow {
  const { peer, role, voting, bonded, lag, own } = member;
  const inside = own && {
    term: own.term,
    machineVersion: own.machineVersion,
    lastPosition: own.lastIndex,
    committed: own.commit,
    applied: own.applied,
    observers: own.observers,
    ...(own.catchUp === undefined ? {} : { catchUp: own.catchUp }),
    ...(own.checkpoint === undefined ? {} : { checkpoint: own.checkpoint }),
  };
  return {
    peer,
    name: memberLabel(member),
    role,
    voting,
    bonded,
    // The leader remembers how far a member was when it was last heard, which says nothing about now.
    ...(lag === undefined || (!bonded && own === undefined) ? {} : { trails: lag }),
    ...inside,
  };
}

const memberColumns: readonly Column<MemberRow>[] = [
  {
    title: "PEER",
    of: ({ name }) => name,
    full: ({ peer }) => peer,
    style: () => "cyan",
  },
  { title: "ROLE", of: ({ role }) => role },
  { title: "VOTER", importance: 3, of: ({ voting }) => (voting ? "yes" : "no") },
  { title: "BOND", importance: 3, of: ({ bonded }) => (bonded ? "yes" : "no") },
  {
    title: "VERSION",
    importance: 1,
    of: ({ machineVersion }) => formatCount(machineVersion),
    align: "right",
  },
  { title: "TERM", importance: 2, of: ({ term }) => formatCount(term), align: "right" },
  {
    title: "LAST",
    importance: 1,
    of: ({ lastPosition }) => formatCount(lastPosition),
    align: "right",
  },
  {
    title: "COMMITTED",
    importance: 2,
    of: ({ committed }) => formatCount(committed),
    align: "right",
  },
  { title: "APPLIED", importance: 1, of: ({ applied }) => formatCount(applied), align: "right" },
  {
    title: "BEHIND LEADER",
    importance: 3,
    of: ({ trails }) => formatCount(trails),
    align: "right",
  },
  {
    title: "OBSERVERS",
    importance: 1,
    of: ({ observers }) => formatCount(observers),
    align: "right",
  },
  {
    title: "HASH",
    importance: 1,
    of: ({ checkpoint: at, applied }) => {
      if (at === undefined) return applied === undefined ? "" : "not compared"; // every 256 positions
      return `${at.hash.slice(0, 8)} at ${at.position}`;
    },
  },
];

/** Prints entries of a group's log that are not yet replaced by a snapshot. */
export async function printLog(
  environment: Environment,
  nameOrId: string,
  options: InspectFlags & {
    readonly from?: number | undefined;
    readonly limit?: number | undefined;
  },
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const group = await readGroup(environment, options, session, nameOrId);
    const { peer, lastIndex } = group.best;
    const limit = options.limit ?? 50;
    const signal = session.deadline;
    await using inspection = await inspectToRead(environment, options, session, peer);
    const entries: GroupLogEntry[] = [];
    let from = options.from ?? Math.max(1, lastIndex - limit + 1);
    while (entries.length < limit) {
      const query = { group: group.id, from };
      const page = await inspection.read(GroupLogSection, { query, signal });
      entries.push(...page.entries);
      const last = page.entries.at(-1)?.index;
      if (last === undefined || last >= page.lastIndex) break;
      from = last + 1;
    }
    printer.list("entries", entries.slice(0, limit), entryColumns);
  });
}

const entryColumns: readonly Column<GroupLogEntry>[] = [
  { title: "INDEX", of: ({ index }) => String(index), align: "right" },
  { title: "TERM", importance: 2, of: ({ term }) => String(term), align: "right" },
  { title: "KIND", of: ({ kind }) => kind },
  { title: "SIZE", importance: 1, of: (entry) => formatBytes(entry.bytes), align: "right" },
  { title: "BY", importance: 3, of: ({ by }) => (by === undefined ? "" : writerLabel(by)) },
  { title: "COMMANDS", holds: "prose", of: ({ commands }) => (commands ?? []).join(" ") },
];
