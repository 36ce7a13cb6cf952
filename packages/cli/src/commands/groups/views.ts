import { type GroupMembership, GroupsSection } from "@mosaik/groups";
import type { PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import { assessNetwork } from "mosaik/internal";
import type { GroupHealth, NetworkHealth, NodeReport, Problem } from "mosaik/operations";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectablePeers, inspectNodes, readKeyOf } from "../../network/inspect.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";

/** A group, as reported by its members that allow inspection. */
export interface GroupView {
  readonly id: string;
  readonly machine: string;
  /** The name of its state machine. */
  readonly name: string;
  /** The reports, by peer id. */
  readonly views: ReadonlyMap<PeerId, GroupMembership>;
  /** The report of the leader of the latest term, or else of the most up-to-date member. */
  readonly best: { readonly peer: PeerId; readonly view: GroupMembership };
  readonly health: GroupHealth;
  /** Its problems and those of its members, errors first. */
  readonly problems: readonly Problem[];
}

/** One instance of a group. A group with two of them was bootstrapped twice (split brain). */
export interface GroupInstance extends Pick<GroupView, "views" | "best"> {
  readonly id: string;
}

/** All groups that nodes report, sorted by name. */
export async function readGroupViews(
  environment: Environment,
  options: InspectFlags,
  { node, deadline }: NodeSession<CliNode>,
): Promise<GroupView[]> {
  const peers = inspectablePeers(node);
  const init = { key: await readKeyOf(environment, options), signal: deadline };
  const results = await inspectNodes(node, peers, init, (inspection) =>
    readGroups(inspection, init),
  );
  const nodes = [...results].flatMap(([peer, result]) => {
    const tags = [...(node.discovery.catalog.value.peers.get(peer)?.tags ?? [])];
    return result.ok ? [{ peer, tags, offers: {}, access: "open", ...result.value } as const] : [];
  });
  return toGroupViews(nodes, assessNetwork({ at: Date.now(), nodes }));
}

async function readGroups(
  inspection: DiagnosticsClient,
  init: { readonly signal: AbortSignal },
): Promise<Pick<NodeReport, "groups">> {
  if (!inspection.sections.has(GroupsSection.name)) return {};
  return { groups: await inspection.read(GroupsSection, { signal: init.signal }) };
}

/** The groups in the reports of nodes, sorted by name, with the health that follows from them. */
export function toGroupViews(
  reports: readonly Pick<NodeReport, "peer" | "groups">[],
  { groups, problems }: NetworkHealth,
): GroupView[] {
  return groups.map((health): GroupView => {
    const { id, name } = health;
    const views = new Map(
      reports.flatMap(({ peer, groups: joined = {} }) => {
        const view = joined[id];
        return view === undefined ? [] : [[peer as PeerId, view] as const]; // the reports have peer ids
      }),
    );
    const best = bestOf(views);
    const members = new Set(Object.values(best.view.members).map(({ peer }) => peer));
    const its = problems.filter(({ subject, causedBy }) => {
      return subject.id === id || causedBy.some((peer) => members.has(peer));
    });
    return { id, machine: best.view.machine, name, views, best, health, problems: its };
  });
}

function bestOf(views: GroupView["views"]): GroupView["best"] {
  const [first] = [...views].sort(([, a], [, b]) => rank(b) - rank(a) || b.term - a.term);
  if (first === undefined) throw new RangeError("expected at least one report of a group");
  return { peer: first[0], view: first[1] };
}

/** The instances of a group that its members are in, sorted by the time of their bootstrap. */
export function instancesOf({ views }: GroupView): GroupInstance[] {
  const found = Map.groupBy(views, ([, { instance }]) => instance);
  found.delete(""); // members that have not found the group yet
  return [...found]
    .map(([id, reports]) => ({ id, views: new Map(reports), best: bestOf(new Map(reports)) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

function rank(view: GroupMembership): number {
  return (view.role === "leader" ? 1e15 : 0) + view.term * 1e6 + (view.online ? 1 : 0);
}

/** The number of observers that the reporting members have. */
export function observersOf({ views }: GroupView): number {
  return [...views.values()].reduce((sum, { observers }) => sum + observers, 0);
}

/** The leader of a group, if it has one. */
export function leaderOf({ health }: GroupView): PeerId | undefined {
  return health.leader as PeerId | undefined; // the reports have peer ids
}

/**
 * Finds a group by the name of its state machine, or by the start of its id.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export function findGroup(groups: readonly GroupView[], nameOrId: string): GroupView {
  const digits = nameOrId.replace(/…$/, "");
  const found = groups.filter(({ id, name }) => name === nameOrId || id.startsWith(digits));
  const [first, second] = digits === "" ? [] : found;
  if (first === undefined) {
    const message = `no group '${nameOrId}' on any node that allows inspection`;
    throw new CliError("NOT_FOUND", message, { hint: "mosaik groups ls" });
  }
  if (second === undefined) return first;
  throw new CliError("USAGE", `${found.length} groups match '${nameOrId}'`, {
    hint: "use more digits of the id",
  });
}
