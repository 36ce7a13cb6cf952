import { type GroupMembership, GroupsSection } from "@mosaik/groups";
import { compareStates } from "mosaik/internal";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** A member or observer of a group, as reported by itself and by others. */
export interface Member {
  /** Id of the member, and its peer. */
  readonly id: string;
  readonly peer: string;
  readonly kind: string;
  readonly voting: boolean;
  /** Its own report, if it can be inspected. */
  readonly own: GroupMembership | undefined;
  /** Positions behind the leader, as reported by the leader. */
  readonly lag: number | undefined;
  /** True if other members are connected to it. */
  readonly bonded: boolean;
}

/** A group of the network. */
export interface Group {
  readonly id: string;
  /** The name of its state machine. */
  readonly name: string;
  /** The newest term of any member. */
  readonly term: number;
  /** The leader in that term. */
  readonly leader: { readonly id: string; readonly peer: string } | undefined;
  readonly members: readonly Member[];
  /** Number of voters, and of those that report the group as online. */
  readonly voters: number;
  readonly online: number;
  /** Number of observers that receive committed entries. */
  readonly observers: number;
  readonly commit: number;
  /** The result of comparing state hashes. `differ` means that the state of a member is corrupt. */
  readonly states: "agree" | "differ" | "not compared";
}

/** The groups that inspected nodes report. */
export function groupsOf(snapshot: Snapshot): Group[] {
  const reports = new Map<string, Map<string, GroupMembership>>();
  for (const peer of snapshot.peers.values()) {
    for (const [id, membership] of Object.entries(sectionOf(peer, GroupsSection) ?? {})) {
      const group = reports.get(id) ?? new Map<string, GroupMembership>();
      reports.set(id, group.set(peer.id, membership));
    }
  }
  const groups = [...reports].map(([id, group]) => groupOf(id, group));
  return groups.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.id < b.id ? -1 : 1));
}

function groupOf(id: string, reports: ReadonlyMap<string, GroupMembership>): Group {
  const all = [...reports.values()];
  const newest = all.reduce<GroupMembership | undefined>(
    (best, report) =>
      best === undefined ||
      report.term > best.term ||
      (report.term === best.term && best.leader === undefined)
        ? report
        : best,
    undefined,
  );
  const leading = all.find(({ role, term }) => role === "leader" && term === newest?.term);
  const members = membersOf(reports, leading ?? newest);
  const leaderId = leading?.me ?? newest?.leader;
  const leader = members.find((member) => member.id === leaderId);
  const voters = members.filter(({ voting }) => voting);
  return {
    id,
    name: newest?.machine ?? "",
    term: newest?.term ?? 0,
    leader: leader && { id: leader.id, peer: leader.peer },
    members,
    voters: voters.length,
    online: voters.filter(({ own }) => own?.online).length,
    observers: all.reduce((sum, { observers }) => sum + observers, 0),
    commit: Math.max(0, ...all.map(({ commit }) => commit)),
    states: compareStates(all),
  };
}

function membersOf(
  reports: ReadonlyMap<string, GroupMembership>,
  best: GroupMembership | undefined,
): Member[] {
  const members = new Map<string, Member>();
  for (const report of [...reports.values(), ...(best ? [best] : [])]) {
    for (const [id, { peer, kind, voting, bonded, lag }] of Object.entries(report.members)) {
      const said = reports.get(peer);
      const own = said?.me === id ? said : undefined;
      if (own === undefined && report !== best) continue; // only the newest report decides about members that did not report themselves
      const known = members.get(id)?.bonded ?? false;
      members.set(id, {
        id,
        peer,
        kind,
        voting,
        own,
        lag: report === best ? lag : members.get(id)?.lag,
        bonded: bonded || known || id === report.me,
      });
    }
  }
  for (const [peer, own] of reports) {
    if (own.preference !== "observer") continue;
    const { me: id, lag, source } = own;
    members.set(id, {
      id,
      peer,
      kind: "observer",
      voting: false,
      own,
      lag,
      bonded: source !== undefined,
    });
  }
  return [...members.values()].sort(
    (a, b) => Number(b.voting) - Number(a.voting) || (a.peer < b.peer ? -1 : 1),
  );
}
