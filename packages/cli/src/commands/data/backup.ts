// Neither a backup nor a restore holds the data in memory: the data node passes it through a temporary file. A node
// sends at most two backups at a time, and a new restore of a space aborts an earlier one that is still arriving. A
// transfer also ends when the operator's ticket expires or is revoked, or after a minute without progress.

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileStorage, snapshotFromFiles } from "@mosaik/groups/node";
import { networkId, type PeerId } from "@mosaik/primitives";
import { formatBytes, quoteForShell } from "@mosaik/primitives/internal";
import { openIdentity } from "@mosaik/primitives/storage/node";
import { ed25519 } from "@mosaik/primitives/system";
import {
  defaultSpace,
  existingSpaces,
  keyspaceGroupKey,
  readNodeFile,
} from "@mosaik/store/internal";
import { keyspaceMachine, readBackedUpSpace } from "@mosaik/store/internal/machine";
import { sqliteEngine } from "@mosaik/store/node";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { saveFile, saveSnapshot } from "../groups/snapshot.ts";
import { findSpaceGroup, type GroupView, instancesOf, readGroupViews } from "../groups/views.ts";
import { joinSnapshots, readParts, refuseExisting } from "./backup-file.ts";
import {
  chooseSpaces,
  describeSilent,
  type InspectedDataNode,
  type InspectedSpace,
  quoted,
  readSpaces,
  type SpacesFlag,
} from "./data-nodes.ts";

type BackupFlags = InspectFlags & SpacesFlag & { readonly fromDir?: string | undefined };

/** A space that is ready to be saved. */
interface BackupSource {
  readonly name: string;
  readonly group: GroupView;
  /** What its best data node reported before the first space was saved. */
  readonly report: InspectedDataNode;
}

/** Writes a consistent snapshot of every space to one new file, while clients keep writing. */
export async function backUp(
  environment: Environment,
  name: string,
  options: BackupFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const file = resolve(environment.cwd, name);
  refuseExisting(file);
  if (options.fromDir !== undefined)
    return saveFolder(environment, options, resolve(environment.cwd, options.fromDir), file);
  await withNode(environment, options, async (session) => {
    const [all, groups] = await Promise.all([
      readSpaces(environment, options, session),
      readGroupViews(environment, options, session),
    ]);
    const chosen = chooseSpaces(all, options);
    const sources = chosen.map((space) => sourceOf(space, { all, chosen }, groups));
    const names = all.map((space) => space.name);
    const partners = sources
      .flatMap(({ report }) => report.lastMoves ?? [])
      .map(({ space }) => space);
    for (const gone of new Set(partners.filter((space) => !names.includes(space)))) {
      const text = `the space '${gone}' has taken part in a move, but has no data node now, so it is not in this backup`;
      notice(environment, options, text);
    }

    const { size, saved } = await saveSpaces(environment, options, session, sources, file);
    for (const { peer } of saved.filter(({ isOnline }) => !isOnline)) {
      const text = `${peerLabel(peer)} is not up to date with a leader, so the backup may lack the latest writes`;
      notice(environment, options, text);
    }
    const spaces = saved.map(({ isOnline: _, ...facts }) => facts);
    const [only] = spaces;
    if (only !== undefined && all.length === 1) {
      const text = `${file}: ${formatBytes(size)}, from ${peerLabel(only.peer)}`;
      return printer.one({ file, bytes: size, peer: only.peer }, () => [[{ text }]], file);
    }
    const lines = [
      `${file}: ${formatBytes(size)}`,
      ...spaces.map(
        ({ space, bytes, peer }) =>
          `  the space '${space}': ${formatBytes(bytes)}, from ${peerLabel(peer)}`,
      ),
    ];
    printer.one({ file, bytes: size, spaces }, () => lines.map((text) => [{ text }]), file);
  });
}

function sourceOf(
  space: InspectedSpace,
  { all, chosen }: Readonly<Record<"all" | "chosen", readonly InspectedSpace[]>>,
  groups: readonly GroupView[],
): BackupSource {
  const { name, dataNodes } = space;
  const [report] = dataNodes;
  const others = chosen
    .filter((other) => other !== space && other.dataNodes.length > 0)
    .map((other) => other.name);
  const hint =
    others.length === 0
      ? "mosaik data status"
      : `to save only the others, choose them with --space ${quoteForShell(others.join(","))}`;
  if (report === undefined)
    throw new CliError("UNAVAILABLE", `nothing was saved, because ${describeSilent(space)}`, {
      hint,
    });
  const group = findSpaceGroup(groups, report.group);
  const instances = instancesOf(group);
  const whose = all.length === 1 ? "" : ` of the space '${name}'`;
  if (instances.length === 0) {
    const message = `nothing was saved, because the data nodes${whose} that answer have no data: ${space.problem}`;
    throw new CliError("NO_QUORUM", message, { hint });
  }
  // Each instance has a leader, and even one whose data node is refused could be taken for the source.
  if (instances.length > 1) {
    const message = `the data nodes${whose} belong to ${instances.length} instances (split brain), and a backup would have only one of them, so nothing was saved`;
    throw new CliError("UNHEALTHY", message, { hint: "mosaik doctor" });
  }
  if (report.move !== undefined) throw movedMeanwhile(name);
  return { name, group, report };
}

function movedMeanwhile(space: string): CliError {
  const message = `the space '${space}' takes part in a move, or did during the backup, so nothing was saved: the data that moves could be missing from the file`;
  return new CliError("CONFLICT", message, {
    hint: "run this again when the move has ended; see mosaik data status",
  });
}

/**
 * Saves each space to a temporary file, and joins these. The spaces are saved at different moments, so they fit
 * together only if none has taken part in a move since the reports, which all come before the first snapshot.
 */
async function saveSpaces(
  environment: Environment,
  options: BackupFlags,
  session: NodeSession<ClientNode>,
  sources: readonly BackupSource[],
  file: string,
) {
  const run = randomBytes(4).toString("hex"); // as in `saveFile`
  const partOf = ({ name }: BackupSource): string => `${file}.${name}.${run}.part`;
  const saved: { space: string; bytes: number; peer: PeerId; isOnline: boolean }[] = [];
  try {
    for (const source of sources) {
      const { name: space, group, report } = source;
      const target = sources.length === 1 ? file : partOf(source);
      const { size, peer } = await saveSnapshot(environment, options, session, group, target);
      saved.push({ space, bytes: size, peer, isOnline: group.reports.get(peer)?.online === true });
      // A single space has no other to fit, and a restore checks it against the network.
      if (sources.length === 1) return { size, saved };
      const { move, lastMoves } = await readBackedUpSpace(readParts(target));
      const before = (report.lastMoves ?? []).map(({ id }) => id);
      const isSame =
        lastMoves.length === before.length && lastMoves.every(({ id }) => before.includes(id));
      if (move !== null || !isSame) throw movedMeanwhile(space);
    }
    const parts = sources.map(async function* (source) {
      yield* readParts(partOf(source));
      await rm(partOf(source)); // so that the backup needs little more room than its file
    });
    return {
      size: (await saveFile(environment, options, file, joinSnapshots(parts), session)).size,
      saved,
    };
  } finally {
    await Promise.all(sources.map((source) => rm(partOf(source), { force: true })));
  }
}

/** Writes the spaces in the folder of a stopped data node to a new file. */
async function saveFolder(
  environment: Environment,
  options: BackupFlags,
  folder: string,
  file: string,
): Promise<void> {
  // Opening the identity would create a key.
  if (!["node.key", "network"].every((name) => existsSync(join(folder, name)))) {
    throw new CliError("NOT_FOUND", `${folder} is not the folder of a node`, {
      hint: "give the --dir that the data node was started with",
    });
  }
  const network = readFileSync(join(folder, "network"), "utf8").replace(/\n$/, "");
  const identity = await openIdentity(folder);
  try {
    const { peer } = ed25519.identity(identity.secretKey);
    const { held, elsewhere } = await spacesIn(folder);
    const spaces = chooseSpaces(held, options, folder).map(({ name }) => name);
    const isNamed = elsewhere.length > 0 || held.some(({ name }) => name !== defaultSpace);
    const snapshots = spaces.map((space) =>
      snapshotFromFiles(join(folder, "groups"), {
        key: keyspaceGroupKey(networkId(network), true),
        machine: keyspaceMachine(space, undefined, sqliteEngine),
        peer,
      }),
    );
    const { result, size } = await saveFile(environment, options, file, joinSnapshots(snapshots), {
      deadline: environment.signal,
    });
    for (const [at, { head, haltReason }] of result.entries()) {
      const what = isNamed ? `the backup of the space '${spaces[at]}'` : "the backup";
      const why = haltReason ?? "other data nodes may have later writes";
      notice(environment, options, `${what} ends with entry ${head.position}; ${why}`);
    }
    if (elsewhere.length > 0)
      notice(
        environment,
        options,
        `other data nodes hold ${quoted(elsewhere)}, which this backup lacks`,
      );
    const text = `${file}: ${formatBytes(size)}, from ${folder}${isNamed ? `, with only ${quoted(spaces)} of the spaces` : ""}`;
    const facts = {
      file,
      bytes: size,
      peer,
      ...(isNamed && { spaces: spaces.map((space) => ({ space })) }),
    };
    new Printer(environment, options).one(facts, () => [[{ text }]], file);
  } finally {
    await identity.close();
  }
}

/** The spaces whose data a data node has in its folder, and the others that it knows of. @throws `NOT_FOUND` */
async function spacesIn(folder: string) {
  const groups = join(folder, "groups");
  const file = await readNodeFile(fileStorage(groups));
  // Whoever finds that file damaged is told to remove it.
  if (file.records.length === 0) return { held: [{ name: defaultSpace }], elsewhere: [] };
  const held = file.held
    .filter(({ group, isBlank }) => !isBlank && existsSync(join(groups, group)))
    .map(({ space }) => ({ name: space }));
  if (held.length === 0) {
    throw new CliError("NOT_FOUND", `the data node of ${folder} holds no copy of any space`, {
      hint: "use the folder of another data node",
    });
  }
  const isElsewhere = (space: string): boolean => !held.some(({ name }) => name === space);
  return { held, elsewhere: existingSpaces(file.records).filter(isElsewhere) };
}
