// The present data is saved to `FILE.before`, or to `FILE.before.2` and so on if that exists. The other holders set
// their former data aside as `groups/GROUP.former`, which the next restore or recovery replaces. Once a restore is
// confirmed, the space has the data of the backup as soon as the data node that carried it out is running, even after
// a crash. A restore does not change which machines are drained, unless that data node crashes before it serves
// again.

import { resolve } from "node:path";
import { isMosaikError } from "@mosaik/primitives";
import { quoteArguments, quoteForShell } from "@mosaik/primitives/internal";
import { addRecords, defaultSpace, keyspaceMachineName } from "@mosaik/store/internal";
import { readBackedUpSpace } from "@mosaik/store/internal/machine";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, messageOf } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { notice, Printer } from "../../output/printer.ts";
import type { ByteProgress } from "../../output/progress.ts";
import { type RestoreFlags, recoverIn, restoreSnapshots, verifyFile } from "../groups/recover.ts";
import { findSpaceGroup, readGroupViews } from "../groups/views.ts";
import { findSnapshots, readParts, refuseExisting } from "./backup-file.ts";
import { chooseSpaces, quoted, readSpaces, type SpacesFlag } from "./data-nodes.ts";
import { findSplitMoves, undoesMove } from "./split-moves.ts";

const lossWarning =
  "data loss: a restore discards everything that was written since the backup, including jobs and events from the PostgreSQL outbox, which does not deliver them again";

/**
 * Replaces each space that a backup has with its state there. After any error except `UNKNOWN_OUTCOME`, nothing has
 * changed.
 */
export async function restore(
  environment: Environment,
  file: string,
  options: RestoreFlags & SpacesFlag & { readonly force?: boolean | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const path = resolve(environment.cwd, file);
  if (options.save !== undefined) refuseExisting(resolve(environment.cwd, options.save));
  const inFile = await verifyFile(environment, options, path, (progress) =>
    readBackup(path, progress),
  ).catch((cause: unknown) => {
    if (!isMosaikError(cause, "CORRUPT_DATA")) throw cause;
    const hint = "use a complete copy of the file, or another file from mosaik data backup FILE";
    throw new CliError("CORRUPT_DATA", cause.message, { cause, hint });
  });
  const chosen = chooseSpaces(inFile, options, path);
  await withNode(environment, options, async (session) => {
    const [live, groups] = await Promise.all([
      readSpaces(environment, options, session),
      readGroupViews(environment, options, session),
    ]);
    const isNamed = live.length > 1 || inFile.length > 1;
    const replacements = chosen.map(({ name, range }) => {
      const report = live.find((space) => space.name === name)?.dataNodes[0];
      if (report === undefined) {
        const serving = live
          .filter(({ dataNodes }) => dataNodes.length > 0)
          .map(({ name }) => name);
        const which =
          serving.length > 0
            ? `only data nodes of ${quoted(serving)} answer`
            : "no data node holds it";
        const message = `${path} has the space '${name}', but ${which}, so nothing was restored`;
        const remedy = live.some((space) => space.name === name)
          ? `start its data nodes, or if their disks are lost, first run mosaik data recreate ${quoteArguments(name)}`
          : `start data nodes with --space ${quoteForShell(name)}`;
        const others = chosen.map((one) => one.name).filter((one) => serving.includes(one));
        const hint =
          others.length === 0
            ? remedy
            : `${remedy}, or restore only the others with --space ${quoteForShell(others.join(","))}`;
        throw new CliError("UNAVAILABLE", message, { hint });
      }
      const group = findSpaceGroup(groups, report.group);
      return {
        group,
        range,
        title: isNamed ? `the space '${name}'` : `the state of ${group.name}`,
      };
    });

    const reports = live.flatMap(({ dataNodes }) => dataNodes.slice(0, 1));
    const splits = findSplitMoves(chosen, reports);
    const harm = "what has moved would be in both spaces, or in neither";
    if (splits.length > 0 && !options.force) {
      throw new CliError(
        "REJECTED",
        `nothing was restored, because ${harm}: ${splits.join("; ")}`,
        {
          hint: "restore both spaces from one backup, or add --force and then check mosaik collections ls",
        },
      );
    }
    if (undoesMove(chosen, reports) && !options.force) {
      const message =
        "nothing was restored, because a move lies between the backup and the present, and a program that keeps running would create what has moved anew in its present space";
      const hint = "stop your programs, and then add --force";
      throw new CliError("REJECTED", message, { hint });
    }
    for (const split of splits) notice(environment, options, `${split}; ${harm}`);
    if (undoesMove(chosen, reports))
      notice(environment, options, "this undoes a move, so restart every program that is running");
    const spaces = chosen.map(({ name }) => name);
    const untouched = live.map(({ name }) => name).filter((name) => !spaces.includes(name));
    if (untouched.length > 0)
      notice(environment, options, `these spaces stay as they are: ${quoted(untouched)}`);
    notice(environment, options, lossWarning);

    const { restored, saved } = await restoreSnapshots(
      environment,
      options,
      session,
      path,
      replacements,
    );
    await recordNames(environment, options, session, spaces);
    const results = restored.map(({ peer, behind }, at) => ({ space: spaces[at], peer, behind }));
    const former = saved && { saved: saved.file };
    const facts = isNamed
      ? { file: path, ...former, spaces: results }
      : { file: path, peer: results[0]?.peer, ...former, behind: results[0]?.behind };
    printer.one(facts, () => [
      ...(saved ? [[{ text: `the previous data was saved to ${saved.file}` }]] : []),
      [{ text: isNamed ? `restored ${quoted(spaces)} from ${path}` : `restored ${path}` }],
    ]);
  });
}

/**
 * A backup may bring back names whose records have been deleted. The leader of a restored space adds them too, but a
 * program that starts right after this command could create one of those names elsewhere first.
 */
async function recordNames(
  environment: Environment,
  options: RestoreFlags,
  { node }: NodeSession<ClientNode>,
  spaces: readonly string[],
): Promise<void> {
  try {
    for (const space of spaces)
      if (space !== defaultSpace) await addRecords(node.data.client, space);
  } catch (error) {
    const message = `the data was restored, but the default space has not recorded its names yet (${messageOf(error)}); the data nodes keep trying, and a name that is created twice meanwhile is reported by mosaik doctor`;
    notice(environment, options, message);
  }
}

/** Reads a backup to its end, and describes the spaces in it. */
async function readBackup(path: string, progress: ByteProgress) {
  const spaces = [];
  for (const range of await findSnapshots(path)) {
    const found = await readBackedUpSpace(readParts(path, range, progress));
    if (found.space === undefined) {
      const message = `${path} is a snapshot of the group '${found.machine}', not a backup of the shared data`;
      const hint = `mosaik groups restore ${quoteArguments(found.machine, path)}`;
      throw new CliError("USAGE", message, { hint });
    }
    spaces.push({ ...found, name: found.space, range });
  }
  return spaces;
}

/** Recovers a space after a majority was permanently lost, or has halted before an entry. */
export async function recover(
  environment: Environment,
  options: ActFlags & SpacesFlag,
): Promise<void> {
  await withNode(environment, options, async (session) => {
    const spaces = chooseSpaces(await readSpaces(environment, options, session), options);
    const [only] = spaces;
    if (spaces.length === 1 && only?.dataNodes.length === 0) {
      const message = `no data node that answers has a copy of the space '${only.name}', so there is nothing to recover from`;
      const hint = `start its data nodes; if all their disks are lost, run mosaik data recreate ${quoteArguments(only.name)}, and restore a backup`;
      throw new CliError("UNAVAILABLE", message, { hint });
    }
    const stuck = spaces.filter(({ dataNodes, problem }) => dataNodes.length > 0 && problem);
    const candidates = (spaces.length === 1 ? spaces : stuck).map(({ name }) => name);
    if (candidates.length !== 1) {
      const message =
        stuck.length === 0
          ? "every space whose data nodes answer has a majority, so there is nothing to recover"
          : `the spaces ${quoted(candidates)} serve no requests, and each is recovered by itself`;
      const hint = stuck.length === 0 ? "mosaik data status" : "choose one with --space";
      throw new CliError("USAGE", message, { hint });
    }
    const [space = defaultSpace] = candidates;
    await recoverIn(environment, keyspaceMachineName(space), options, session);
  });
}
