import { leadStopMs, StepDownAction } from "@mosaik/groups/internal";
import type { PeerId } from "@mosaik/primitives";
import { type ActFlags, type ListFlags, timeoutDefaultMs } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectToWrite } from "../../network/inspect.ts";
import { deadlineOf, withNode } from "../../network/join.ts";
import { findPeer, refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { Printer, shortenId } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { type GroupView, groupArgument, leaderOf, readGroup } from "./views.ts";

const watchEveryMs = 500;

/** Prints the leader of a group; with `--watch` again after each change. */
export async function printLeader(
  environment: Environment,
  nameOrId: string,
  options: ListFlags,
): Promise<void> {
  const { watch } = options;
  const printer = new Printer(environment, options, watch === undefined ? "value" : "ndjson");
  await withNode(environment, options, async (session) => {
    let printed: string | undefined;
    for (;;) {
      const group = await readGroup(environment, options, session, nameOrId);
      const leader = leaderOf(group);
      if (watch === undefined && leader === undefined) throw noLeader(group);
      const facts = { group: group.id, leader, term: group.best.term };
      const key = `${leader} ${facts.term}`;
      if (key !== printed)
        printer.item(
          facts,
          () => [{ text: leader ?? "none" }],
          () => leader ?? "",
        );
      printed = key;
      if (watch === undefined) return;
      await printer.drained();
      await pause(watch === true ? watchEveryMs : watch, session.signal);
    }
  });
}

/** Asks the leader of a group to transfer its leadership, and prints the new leader. */
export async function stepDown(
  environment: Environment,
  nameOrId: string,
  options: ActFlags & { readonly to?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const group = await readGroup(environment, options, session, nameOrId);
    refuseShortId(nameOrId, group.name);
    const leader = leaderOf(group);
    if (leader === undefined) throw noLeader(group);
    const findMember = async (text: string) => {
      const peer = await findPeer(environment, options, session, text);
      refuseShortId(text, peerLabel(peer));
      return memberOf(group, peer);
    };
    const transferee = options.to === undefined ? undefined : await findMember(options.to);
    const question = `transfer the leadership of ${shortenId(group.id)} from ${peerLabel(leader)}?`;
    await confirm(environment, options, question);
    await using inspection = await inspectToWrite(environment, options, session, leader);
    const request = { group: group.id, ...(transferee === undefined ? {} : { to: transferee }) };
    // The leader may first let its functions finish, which does not count towards `--timeout`.
    const timeout = (options.timeout ?? timeoutDefaultMs) + leadStopMs;
    const signal = deadlineOf(environment, { ...options, timeout });
    const { to } = await inspection.act(StepDownAction, request, { signal });
    const peer = group.best.members[to]?.peer ?? to;
    printer.one({ group: group.id, from: leader, to: peer }, () => [
      [{ text: `${peerLabel(leader)} was asked to transfer its leadership to ${peerLabel(peer)}` }],
    ]);
  });
}

function memberOf(group: GroupView, peer: PeerId): string {
  const found = Object.entries(group.best.members).find(([, member]) => member.peer === peer);
  if (found !== undefined) return found[0];
  throw new CliError("NOT_FOUND", `${peerLabel(peer)} is not a member of the group`, {
    hint: `mosaik groups status ${groupArgument(group)}`,
  });
}

function noLeader({ id }: GroupView): CliError {
  return new CliError("NO_QUORUM", `the group ${shortenId(id)} has no leader`, {
    hint: `see which voters are missing: mosaik groups status ${groupArgument({ id })}`,
  });
}
