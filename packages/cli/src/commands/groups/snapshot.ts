import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { basename, resolve } from "node:path";
import type { SnapshotHead } from "@mosaik/groups";
import { type GroupMembership, streamSnapshot } from "@mosaik/groups/internal";
import { type GroupId, isMosaikError, type PeerId } from "@mosaik/primitives";
import { abortable, formatBytes, quoteForShell } from "@mosaik/primitives/internal";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, systemCodeOf, unwritable } from "../../errors.ts";
import { inspectToRead } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { findPeer } from "../../network/names.ts";
import { completeAdvice } from "../../output/advice.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer, shortenId } from "../../output/printer.ts";
import { ByteProgress } from "../../output/progress.ts";
import {
  findGroup,
  type GroupInstance,
  type GroupView,
  groupArgument,
  readGroupViews,
} from "./views.ts";

/**
 * Writes the current state of a group to a file for `readSnapshot` of `@mosaik/groups`. `--timeout`
 * applies to each chunk. The file appears only after the whole snapshot was received and verified.
 */
export async function backUpGroup(
  environment: Environment,
  nameOrId: string,
  path: string,
  options: InspectFlags & { readonly from?: string },
): Promise<void> {
  const printer = new Printer(environment, options);
  const file = resolve(environment.cwd, path);
  await withNode(environment, options, async (session) => {
    const group = findGroup(await readGroupViews(environment, options, session), nameOrId);
    const from =
      options.from === undefined
        ? undefined
        : await findPeer(environment, options, session, options.from);
    const { head, size, peer } = await saveSnapshot(
      environment,
      options,
      session,
      group,
      file,
      from,
    );
    const { machine, position } = head;
    const facts = { file, bytes: size, group: group.id, machine, position, peer };
    const what = `state of '${machine}' at position ${position}, from ${peerLabel(peer)}`;
    printer.one(
      facts,
      () => [
        [{ text: `${file}: ${formatBytes(size)}, ${what}` }],
        [
          {
            text: completeAdvice(
              environment,
              `restore it with mosaik groups restore ${groupArgument(group)} ${quoteForShell(file)}, or read it with readSnapshot() from @mosaik/groups`,
            ),
          },
        ],
      ],
      file,
    );
  });
}

/**
 * Writes a group's current state to a new file, and returns its header, its size in bytes and the
 * member that it came from. If a member fails, for example because its files are damaged, the other
 * members are tried, unless `from` names the member. No file is left after an error.
 */
export async function saveSnapshot(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  group: GroupView,
  file: string,
  from?: PeerId,
): Promise<{ readonly head: SnapshotHead; readonly size: number; readonly peer: PeerId }> {
  const saveFrom = async (peer: PeerId) => {
    await using inspection = await inspectToRead(environment, options, session, peer);
    const download = streamSnapshot(inspection, group.id as GroupId, session.signal);
    const { result: head, size } = await saveFile(environment, options, file, download, session);
    return { head, size, peer };
  };
  if (from !== undefined) return saveFrom(from);
  let peer = keeperOf(group);
  for (const next of substitutesFor(peer, group)) {
    try {
      return await saveFrom(peer);
    } catch (error) {
      // Another member cannot help with a file that cannot be written, or with a refused key.
      if (!isMosaikError(error) || error instanceof CliError || session.signal.aborted) throw error;
      const text = `${peerLabel(peer)} could not deliver the state (${error.message}); trying ${peerLabel(next)}`;
      notice(environment, options, text);
      peer = next;
    }
  }
  return saveFrom(peer);
}

/** The other members that have the state of the same instance and are up to date. */
function substitutesFor(first: PeerId, { reports }: GroupView): PeerId[] {
  const instance = reports.get(first)?.instance;
  return [...reports]
    .filter(([peer, view]) => peer !== first && view.instance === instance && view.online)
    .map(([peer]) => peer);
}

/**
 * The most up-to-date member. An observer may be chosen, although its report does not count in the
 * verdict, because it may hold the last copy.
 */
export function keeperOf({ reports, id }: GroupView | GroupInstance): PeerId {
  const leads = ({ role }: GroupMembership): number => Number(role === "leader");
  const keepers = [...reports].sort(
    ([, a], [, b]) => leads(b) - leads(a) || b.term - a.term || Number(b.online) - Number(a.online),
  );
  const keeper = keepers[0]?.[0];
  if (keeper !== undefined) return keeper;
  throw new CliError(
    "NOT_FOUND",
    `no node that allows inspection has the state of ${shortenId(id)}`,
  );
}

/**
 * Writes chunks to a temporary file, which is renamed once it is complete, and shows the progress.
 *
 * @param replaces - true if the file may exist already.
 * @throws `FILE_ERROR`.
 */
export async function saveFile<Result>(
  environment: Environment,
  options: InspectFlags,
  file: string,
  chunks: AsyncGenerator<Uint8Array, Result>,
  session: Pick<NodeSession<CliNode>, "deadline">,
  replaces = false,
): Promise<{ readonly result: Result; readonly size: number }> {
  // Another command may be saving to the same file, and in a container it may even have the same process id.
  const part = `${file}.${randomBytes(4).toString("hex")}.part`;
  const checkAbsent = (): void => {
    if (!replaces && existsSync(file)) throw unwritable(file, "the file already exists");
  };
  const fail = (cause: unknown): never => {
    throw unwritable(file, systemCodeOf(cause), cause);
  };
  checkAbsent();
  const out = await open(part, "wx", 0o600).catch(fail);
  using progress = new ByteProgress(environment, options, `saving ${basename(file)}`);
  try {
    let size = 0;
    for (;;) {
      const next = await abortable(chunks.next(), session.deadline);
      if (next.done) {
        await out.sync().catch(fail); // a restore gives up the state that this file holds
        checkAbsent();
        await rename(part, file).catch(fail);
        return { result: next.value, size };
      }
      await out.appendFile(next.value).catch(fail); // unlike write(), it never writes only a part
      size += next.value.byteLength;
      progress.add(next.value.byteLength);
    }
  } finally {
    await out.close();
    await rm(part, { force: true });
  }
}
