import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { snapshotFromFiles } from "@mosaik/groups/node";
import { formatBytes, networkId } from "@mosaik/primitives";
import { openIdentity } from "@mosaik/primitives/storage/node";
import { ed25519 } from "@mosaik/primitives/system";
import { defaultSpace, keyspaceGroupKey, keyspaceMachineName } from "@mosaik/store";
import { keyspaceMachine } from "@mosaik/store/machine";
import { sqliteEngine } from "@mosaik/store/node";
import type { ActFlags, InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { type RestoreFlags, recoverGroup, restoreSnapshot, verifyFile } from "../groups/recover.ts";
import { saveFile, saveSnapshot } from "../groups/snapshot.ts";
import { instancesOf } from "../groups/views.ts";
import { readKeyspaceGroup } from "./status.ts";

/**
 * Writes a consistent snapshot of the whole key space to a new file, while clients keep writing.
 */
export async function backUp(
  environment: Environment,
  name: string,
  options: InspectFlags & { readonly fromDir?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const file = resolve(environment.cwd, name);
  if (options.fromDir !== undefined) {
    const folder = resolve(environment.cwd, options.fromDir);
    const { size, peer } = await saveFolder(environment, options, folder, file);
    const text = `${file}: ${formatBytes(size)}, from ${folder}`;
    return printer.one({ file, bytes: size, peer }, () => [[{ text }]], file);
  }
  await withNode(environment, options, async (session) => {
    const group = await readKeyspaceGroup(environment, options, session);
    if (instancesOf(group).length === 0) {
      throw new CliError(
        "NO_QUORUM",
        "the data nodes have not bootstrapped yet, so there is nothing to back up",
        {
          hint: "mosaik data status",
        },
      );
    }
    const { size, peer } = await saveSnapshot(environment, options, session, group, file);
    if (group.reports.get(peer)?.online !== true) {
      const text = `${peerLabel(peer)} is not up to date with a leader, so the backup may lack the latest writes`;
      notice(environment, options, text);
    }
    printer.one(
      { file, bytes: size, peer },
      () => [[{ text: `${file}: ${formatBytes(size)}, from ${peerLabel(peer)}` }]],
      file,
    );
  });
}

/** Writes the key space in the folder of a stopped data node to a new file. */
async function saveFolder(
  environment: Environment,
  options: InspectFlags,
  folder: string,
  file: string,
): Promise<{ readonly size: number; readonly peer: string }> {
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
    const chunks = snapshotFromFiles(join(folder, "groups"), {
      key: keyspaceGroupKey(networkId(network), true),
      machine: keyspaceMachine(defaultSpace, undefined, sqliteEngine),
      peer,
    });
    const { result, size } = await saveFile(file, chunks, { deadline: environment.signal });
    const why = result.haltReason ?? "other data nodes may have later writes";
    notice(environment, options, `the backup ends with entry ${result.head.position}; ${why}`);
    return { size, peer };
  } finally {
    await identity.close();
  }
}

/**
 * Replaces the whole key space with a backup. After any error except `UNKNOWN_OUTCOME`, nothing has
 * changed.
 */
export async function restore(
  environment: Environment,
  file: string,
  options: RestoreFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const verified = await verifyFile(environment, file);
  const { path, head } = verified;
  if (head.machine !== keyspaceMachineName(defaultSpace)) {
    const message = `${path} is a snapshot of the group '${head.machine}', not a backup of the shared data`;
    throw new CliError("USAGE", message, { hint: "mosaik groups restore GROUP FILE" });
  }
  await withNode(environment, options, async (session) => {
    const group = await readKeyspaceGroup(environment, options, session);
    const { peer, saved, behind } = await restoreSnapshot(
      environment,
      options,
      session,
      group,
      verified,
    );
    printer.one({ file: path, peer, ...(saved && { saved: saved.file }), behind }, () => [
      ...(saved ? [[{ text: `the previous data was saved to ${saved.file}` }]] : []),
      [{ text: `restored ${path}` }],
    ]);
  });
}

/**
 * Recovers the key space after a majority was permanently lost, or has halted before an entry.
 */
export function recover(environment: Environment, options: ActFlags): Promise<void> {
  return recoverGroup(environment, keyspaceMachineName(defaultSpace), options);
}
