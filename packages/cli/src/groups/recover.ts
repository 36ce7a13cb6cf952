import { createReadStream, existsSync } from "node:fs";
import { resolve } from "node:path";
import {
  downloadSnapshot,
  type GroupMembership,
  RecoverAction,
  uploadSnapshot,
} from "@mosaik/groups";
import type { GroupId, PeerId } from "@mosaik/primitives";
import type { ActFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { inspectToWrite } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { confirm } from "../output/confirm.ts";
import { peerLabel } from "../output/peer-label.ts";
import { formatBytes, Printer } from "../output/printer.ts";
import { askToJoin } from "./keep.ts";
import { keeperOf, saveFile } from "./snapshot.ts";
import { findGroup, type GroupView, readGroupViews } from "./views.ts";

/**
 * Continues a group after a permanent loss of most of its voters, with the member that has most of
 * the log.
 */
export async function recoverGroup(
  environment: Environment,
  nameOrId: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const group = findGroup(await readGroupViews(environment, options, session), nameOrId);
    const { peer, view } = longestLogOf(group);
    const voters = Object.values(view.members).filter(({ voting }) => voting);
    const lost = voters.filter((one) => !one.bonded && one.peer !== peer);
    if (view.online || lost.length * 2 < voters.length) {
      const there = voters.length - lost.length;
      const message = `${group.name} has a majority: ${there} of ${voters.length} voters are present`;
      throw new CliError("USAGE", message, { hint: "mosaik groups status" });
    }
    const names = lost.map((one) => peerLabel(one.peer)).join(", ");
    const question =
      `are the disks of ${names} lost for good? ${group.name} continues with the log of ` +
      `${peerLabel(peer)} up to position ${view.lastIndex}; commands that only they have are lost`;
    await confirm(environment, options, question);
    await using client = await inspectToWrite(environment, options, session, peer);
    const request = { group: group.id };
    const { instance, position } = await client.act(RecoverAction, request, {
      signal: session.deadline,
    });
    const facts = { group: group.id, peer, instance, position, lost: lost.map((one) => one.peer) };
    printer.one(facts, () => [
      [{ text: `${peerLabel(peer)} continues ${group.name} from position ${position}` }],
      [{ text: "start new members, so that it survives the next loss" }],
    ]);
  });
}

/** The member with the longest log among those that keep the state. */
function longestLogOf(group: GroupView): GroupView["best"] {
  const keepers = [...group.views].filter(([, { me, members }]) => members[me]?.kind === "data");
  const [first] = keepers.sort(([, a], [, b]) => b.lastIndex - a.lastIndex);
  if (first) return { peer: first[0], view: first[1] };
  const message = `no member of ${group.name} that allows inspection has its log`;
  throw new CliError("NOT_FOUND", message);
}

/**
 * Replaces the state of a group by that of a snapshot file. The former state is saved to a file, and
 * all members that run join the one that restores it.
 */
export async function restoreGroup(
  environment: Environment,
  nameOrId: string,
  file: string,
  options: ActFlags & { readonly save?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const path = resolve(environment.cwd, file);
  if (!existsSync(path)) throw new CliError("FILE_ERROR", `${path} does not exist`);
  await withNode(environment, options, async (session) => {
    const group = findGroup(await readGroupViews(environment, options, session), nameOrId);
    const peer = keeperOf(group);
    const isObserver = ([, { preference }]: readonly [PeerId, GroupMembership]) =>
      preference === "observer";
    const others = [...group.views]
      .filter(([one, { instance }]) => one !== peer && instance !== "")
      .sort((a, b) => Number(isObserver(a)) - Number(isObserver(b))); // they may know only other members
    const isBlank = group.best.view.instance === "";
    const saves = resolve(environment.cwd, options.save ?? `${file}.before`);
    const before = isBlank ? "" : `, and save the present state to ${saves}`;
    await confirm(environment, options, `replace the state of ${group.name} by ${path}${before}?`);
    await using client = await inspectToWrite(environment, options, session, peer);
    const id = group.id as GroupId;
    const { signal } = session;
    let discards = 0;
    let saved: string | undefined;
    if (!isBlank) {
      const download = downloadSnapshot(client, id, { signal });
      const { result, size } = await saveFile(saves, download, session);
      discards = result.position;
      saved = `${formatBytes(size)} saved to ${saves}`;
    }
    const instance = await uploadSnapshot(client, id, createReadStream(path), { discards, signal });
    for (const [other] of others) {
      await using member = await inspectToWrite(environment, options, session, other);
      await askToJoin(session, member, group.id, instance, Number.MAX_SAFE_INTEGER);
    }
    const facts = { group: group.id, peer, instance, ...(saved && { saved: saves }) };
    printer.one(facts, () => [
      ...(saved === undefined ? [] : [[{ text: saved }]]),
      [{ text: `${group.name} continues with the state of ${path}` }],
    ]);
  });
}
