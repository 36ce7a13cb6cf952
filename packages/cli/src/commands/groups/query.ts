import { GroupsSection, queryMember } from "@mosaik/groups/internal";
import type { PeerId } from "@mosaik/primitives";
import { isMosaikError } from "@mosaik/primitives";
import { isTool } from "@mosaik/primitives/internal";
import { parseTypedValue } from "@mosaik/store/internal";
import { listOf } from "mosaik/internal";
import { readArgument } from "../../config/input.ts";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectNodes, inspectToRead, readKeyOf } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { findPeer } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { printedValue, valueField } from "../../output/values.ts";
import { keeperOf } from "./snapshot.ts";
import {
  findGroup,
  type GroupsAnswer,
  type GroupView,
  groupArgument,
  groupViewsOf,
  instancesOf,
  mayBeMember,
} from "./views.ts";

/** Runs a query on one member of a group, and prints its answer. */
export async function queryGroup(
  environment: Environment,
  nameOrId: string,
  name: string,
  given: string | undefined,
  options: InspectFlags & { readonly from?: string },
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  const input =
    given === undefined ? undefined : parseTypedValue(await readArgument(environment, given));
  await withNode(environment, options, async (session) => {
    const group = findGroup(await searchGroups(environment, options, session, nameOrId), nameOrId);
    if (options.from === undefined && instancesOf(group).length > 1) {
      throw new CliError("USAGE", `'${group.name}' has several instances with different states`, {
        hint: "choose a member with --from, and see mosaik doctor",
      });
    }
    const peer =
      options.from === undefined
        ? keeperOf(group)
        : await findPeer(environment, options, session, options.from);
    await using inspection = await inspectToRead(environment, options, session, peer);
    const call = { group: group.id, name, input };
    const { value, position, online } = await queryMember(inspection, call, {
      signal: session.deadline,
    }).catch((cause) => withHint(cause, group));
    if (!online) {
      const warning = `${peerLabel(peer)} is not in step with a leader, so its answer may be out of date`;
      notice(environment, options, warning);
    }
    if (value === undefined) notice(environment, options, "the query returned undefined");
    printer.whole({ ...valueField("value", value), position, online, peer }, printedValue(value));
  });
}

/** Reads the groups of the nodes that answer in time, and names the other nodes. A query needs only one member. */
export async function searchGroups(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  nameOrId: string,
): Promise<GroupView[]> {
  const { node } = session;
  const entries = [...node.discovery.catalog.value.peers.values()];
  const peers = entries.filter(({ tags }) => !isTool(tags)).map(({ peer }) => peer);
  const readKey = await readKeyOf(environment, options);
  const init = {
    readKey,
    signal: session.signal,
    clock: session.clock,
    deadlineOfEach: () => session.deadline,
    isNeeded: (peer: PeerId, soFar: readonly GroupsAnswer[]) =>
      mayBeMember(node, peer, soFar, nameOrId),
  };
  const results = await inspectNodes(node, peers, init, async (client, signal) => {
    const hasGroups = client.sections.has(GroupsSection.name);
    return {
      peer: client.peer,
      value: hasGroups ? await client.read(GroupsSection, { signal }) : undefined,
    };
  });
  const silent = peers.filter((peer) => !results.get(peer)?.ok).map(peerLabel);
  if (silent.length > 0) {
    const warning = `warning: ${listOf(silent)} could not be inspected, and may have another state of the group`;
    notice(environment, options, warning);
  }
  const answers = [...results.values()].flatMap((result) => (result.ok ? [result.value] : []));
  return groupViewsOf(node, answers);
}

/** The usual hints for these codes are about other commands. */
function hintsFor(group: GroupView): Readonly<Record<string, string>> {
  return {
    NOT_FOUND: "use the name of one of the queries in defineMachine()",
    HANDLER_FAILED: "check the input, which reaches the query without validation",
    TOO_LARGE: `mosaik groups backup ${groupArgument(group)} FILE`,
    UNAVAILABLE: `choose another member for --from: mosaik groups status ${groupArgument(group)}`,
  };
}

function withHint(cause: unknown, group: GroupView): never {
  if (!isMosaikError(cause)) throw cause;
  const hint = hintsFor(group)[cause.code];
  throw hint === undefined ? cause : new CliError(cause.code, cause.message, { cause, hint });
}
