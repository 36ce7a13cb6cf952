import { existsSync } from "node:fs";
import { join } from "node:path";
import { MosaikError, type PeerId } from "@mosaik/primitives";
import { checkOptions, encodeHex } from "@mosaik/primitives/internal";
import { systemClock, systemRandom, systemSha256 } from "@mosaik/primitives/system";
import { type GroupKey, groupIdentity } from "../../group-key.ts";
import type { MachineDefinition } from "../../machine/machine-definition.ts";
import { outlinesOf } from "../../machine/outline.ts";
import { fileStorage } from "../../storage/node/file-storage.ts";
import { type StoredSnapshot, snapshotOfStopped } from "../stopped-member.ts";

/**
 * Reads the state of a group from the files of a member that is not running. It yields the bytes of a
 * file for `readSnapshot` or `uploadSnapshot`. Discard the file after any error.
 *
 * The state has all commands in that member's log, including the last ones, which may not have been
 * acknowledged. If the member has halted before an entry that ends the process, the state ends there
 * too. The directory must be writable, and the member can start from it afterwards.
 *
 * @param directory - The directory that was passed to {@link fileStorage}.
 * @param member - The `key` and the `machine` that were passed to `join`, and the id of the node.
 * @throws `NOT_FOUND` if the directory has no data of the group, `STORAGE_LOCKED` if the member is
 * running, `STORAGE_FAILED` if its files are damaged, or `INCOMPATIBLE` if the machine cannot continue
 * their state.
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * import { snapshotFromFiles } from "@mosaik/groups/node";
 *
 * async function backUp(peer: typeof node.peer, path: string) {
 *   await writeFile(path, snapshotFromFiles("./data/groups", { key, machine: Counter, peer }));
 * }
 * ```
 */
export async function* snapshotFromFiles(
  directory: string,
  member: {
    readonly key: GroupKey;
    readonly machine: MachineDefinition;
    readonly peer: PeerId;
  },
): AsyncGenerator<Uint8Array, StoredSnapshot> {
  checkOptions("snapshotFromFiles()", member, { key: true, machine: true, peer: true });
  const { key, machine, peer } = member;
  const definition = machine["~raw"];
  const { name, signature } = definition;
  const { id: group } = groupIdentity({ key, name });
  // Opening the log would create it.
  if (!existsSync(join(directory, group)))
    throw new MosaikError("NOT_FOUND", `${directory} has no data of '${name}'`);
  const opening = {
    group,
    peer,
    signature,
    outlines: outlinesOf(definition),
    freshIncarnation: encodeHex(systemRandom.bytes(8)),
  };
  return yield* snapshotOfStopped({
    group,
    definition,
    openLog: () => fileStorage(directory).open(opening),
    clock: systemClock,
    hash: systemSha256,
  });
}
