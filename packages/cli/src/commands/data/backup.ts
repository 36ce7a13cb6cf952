import { resolve } from "node:path";
import { formatBytes } from "@mosaik/primitives";
import { keyspaceMachineName } from "@mosaik/store";
import type { ActFlags, InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { type RestoreFlags, recoverGroup, restoreSnapshot, verifyFile } from "../groups/recover.ts";
import { saveSnapshot } from "../groups/snapshot.ts";
import { instancesOf } from "../groups/views.ts";
import { readKeyspaceGroup } from "./status.ts";

/**
 * Writes a consistent snapshot of the whole key space to a new file, while clients keep writing.
 */
export async function backUp(
  environment: Environment,
  name: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const file = resolve(environment.cwd, name);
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
  if (head.machine !== keyspaceMachineName) {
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
 * Recovers the key space from the data node with the longest log, after a majority was permanently
 * lost.
 */
export function recover(environment: Environment, options: ActFlags): Promise<void> {
  return recoverGroup(environment, keyspaceMachineName, options);
}
