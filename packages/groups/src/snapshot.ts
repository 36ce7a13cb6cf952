import { type GroupId, MosaikError } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  isAsyncIterable,
  readSource,
  waitOptions,
} from "@mosaik/primitives/internal";
import { systemSha256 } from "@mosaik/primitives/system";
import type { DiagnosticsClient } from "@mosaik/transport";
import type { OpenTransfer } from "@mosaik/transport/internal";
import { corrupt, SnapshotFileReader } from "./backup/snapshot-reader.ts";
import { SnapshotDownload, SnapshotUpload } from "./diagnostics.ts";
import type { MachineDefinition, RawDefinition } from "./machine/machine-definition.ts";
import type { CallArguments, QueryInput, QueryName, QueryOutput } from "./machine/machine-types.ts";
import { VersionedMachine } from "./machine/machine-versions.ts";
import { checkName } from "./machine/named-call.ts";
import { SnapshotRestore } from "./replica/replica.ts";
import type { SnapshotHead } from "./snapshots/snapshot-file.ts";

/**
 * Downloads the current state of a group from an inspected node. It yields the bytes of a file for
 * {@link readSnapshot} or {@link uploadSnapshot}. The node sends them as fast as you read, at most
 * 4 MiB ahead. Leaving the loop ends the download. It is that node's copy of the state, so a
 * follower's may lack the newest commands.
 *
 * The state of a persistent machine passes through a temporary file, and an empty part is yielded
 * for each second that the node waits for its disk. Discard the file after any error.
 *
 * @throws `CORRUPT_DATA` if the chunks do not match their hash.
 * @throws `HANDLER_FAILED` if the node does not keep the group's state, two other clients are
 * already reading it, or you have read nothing for a minute.
 * @throws The other errors of `DiagnosticsClient.read`, or the reason of `signal`.
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 *
 * async function backUp(peer: typeof node.peer, path: string) {
 *   const inspection = await node.diagnostics.inspect(peer);
 *   await writeFile(path, downloadSnapshot(inspection, group.id)).finally(() => inspection.close());
 * }
 * ```
 */
export async function* downloadSnapshot(
  inspection: DiagnosticsClient,
  group: GroupId,
  options: { readonly signal?: AbortSignal } = {},
): AsyncGenerator<Uint8Array, SnapshotHead> {
  checkOptions("downloadSnapshot()", options, waitOptions);
  return yield* streamSnapshot(inspection, group, options.signal, (part) => new Uint8Array(part));
}

/** Like {@link downloadSnapshot}, but each part is valid only until the next is requested, unless `keep` copies it. */
export async function* streamSnapshot(
  inspection: DiagnosticsClient,
  group: GroupId,
  signal: AbortSignal | undefined,
  keep: (part: Uint8Array) => Uint8Array = (part) => part,
): AsyncGenerator<Uint8Array, SnapshotHead> {
  using download = inspection.transfer(SnapshotDownload, { group }, signal);
  const { stream } = download;
  const reader = new SnapshotFileReader(systemSha256);
  for (let part = await stream.read(); part !== undefined; part = await stream.read()) {
    for (const { head } of reader.take(part))
      if (head.group !== group) throw corrupt("the node has sent the state of another group");
    yield keep(part);
  }
  return reader.finish().head;
}

/** The bytes of a snapshot file, in parts of any size, such as those of `createReadStream`. */
type SnapshotFile = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Replaces the state of a group with the state in a file from {@link downloadSnapshot}. **All
 * commands since that snapshot are lost.** Programs may keep writing meanwhile. Commands that are
 * pending at the moment of the restore fail with `UNKNOWN_OUTCOME` or `NO_QUORUM`.
 *
 * The inspected member checks the whole file, and then continues the group as a new instance. The
 * other members and observers follow by themselves as soon as they meet it. Terms and positions
 * keep rising.
 *
 * @param inspection - An operator's connection to a member that keeps the state.
 * @param options - `signal` ends the upload, but is ignored once the last part has been sent.
 * @returns The id of the new instance, once the inspected member has stored the state and uses it.
 * @throws `UNKNOWN_OUTCOME` if the member stopped or the connection ended at the last moment. If
 * the state was replaced, `status.instance` changes. After any other error, the group is unchanged.
 * @throws `CORRUPT_DATA` if the file is incomplete or damaged.
 * @throws `INCOMPATIBLE` if the file needs a later release than some members of the group run.
 * @throws `HANDLER_FAILED` if the member refuses the file otherwise, for example because it belongs to
 * another machine.
 * @throws `NOT_ALLOWED` without the grant `operate:node`, or `UNAVAILABLE` if the connection ended
 * earlier.
 * @example
 * ```ts
 * import { createReadStream } from "node:fs";
 *
 * async function restore(peer: typeof node.peer, path: string) {
 *   const inspection = await node.diagnostics.inspect(peer);
 *   await uploadSnapshot(inspection, group.id, createReadStream(path)).finally(() => inspection.close());
 * }
 * ```
 */
export async function uploadSnapshot(
  inspection: DiagnosticsClient,
  group: GroupId,
  file: SnapshotFile,
  options: { readonly signal?: AbortSignal } = {},
): Promise<string> {
  checkOptions("uploadSnapshot()", options, waitOptions);
  let upload: OpenTransfer<{ readonly instance?: string | undefined }> | undefined;
  const open = (head: SnapshotHead) => {
    upload ??= inspection.transfer(SnapshotUpload, { ...head, group }, options.signal);
    return upload;
  };
  const source = isAsyncIterable<Uint8Array>(file) ? readSource(file) : undefined;
  const parts = source === undefined ? file : { [Symbol.asyncIterator]: () => source };
  try {
    const sending = readChunks(parts, (head, bytes) => open(head).stream.write(bytes));
    const { head, hash } = await abortable(sending, options.signal); // the file's source may stall
    const { stream, result } = open(head);
    await stream.write();
    // Only the hash changes the group. Holding it back keeps the outcome certain for as long as possible.
    await stream.flush();
    const [{ instance }] = await Promise.all([result(), stream.write(hash)]);
    if (instance !== undefined) return instance;
  } finally {
    upload?.[Symbol.dispose]();
    source?.return?.().catch(() => {}); // A generator that has stalled may never return.
  }
  const message = "the member stopped while it restored the state: check the group once it is back";
  throw new MosaikError("UNKNOWN_OUTCOME", message);
}

/**
 * Checks that a file from {@link downloadSnapshot} is complete and undamaged. It needs neither a
 * node nor the machine.
 *
 * @returns The file's header, with the name of the machine and the log position of the state.
 * @throws `CORRUPT_DATA` if the file is incomplete, damaged or not a snapshot.
 * @throws `INCOMPATIBLE` if it was written by a release with another file format.
 * @example
 * ```ts
 * import { createReadStream } from "node:fs";
 *
 * async function checkBackup(path: string) {
 *   const { machine, position } = await verifySnapshot(createReadStream(path));
 *   console.log(`${path} has the state of ${machine} at position ${position}`);
 * }
 * ```
 */
export async function verifySnapshot(file: SnapshotFile): Promise<SnapshotHead> {
  return (await readChunks(file, () => {})).head;
}

/**
 * Like {@link verifySnapshot}, but also returns the first chunk that the machine's `snapshot()` has yielded. A machine
 * that begins with a summary can thus be described without loading its state.
 *
 * @throws The errors of {@link verifySnapshot}.
 * @example
 * ```ts
 * import { createReadStream } from "node:fs";
 * import { peekSnapshot } from "@mosaik/groups/internal";
 *
 * async function summaryOf(path: string) {
 *   const { firstChunk } = await peekSnapshot(createReadStream(path));
 *   return new TextDecoder().decode(firstChunk);
 * }
 * ```
 */
export async function peekSnapshot(
  file: SnapshotFile,
): Promise<{ readonly head: SnapshotHead; readonly firstChunk: Uint8Array | undefined }> {
  let firstChunk: Uint8Array | undefined;
  const restore = (chunk: Uint8Array): void => {
    firstChunk ??= Uint8Array.from(chunk);
  };
  const state = new SnapshotRestore({ restore }, () => {});
  const { head } = await readChunks(file, (_, chunk) => {
    if (firstChunk !== undefined) return;
    for (const isOurs of state.take(chunk)) if (!isOurs) throw corrupt("the file is damaged");
  });
  return { head, firstChunk };
}

/** Passes each chunk of a file to `take`, which must not keep it, and compares their hash with the one at its end. */
async function readChunks(
  file: SnapshotFile,
  take: (head: SnapshotHead, chunk: Uint8Array) => Promise<void> | void,
): Promise<{ readonly head: SnapshotHead; readonly hash: Uint8Array }> {
  const reader = new SnapshotFileReader(systemSha256);
  for await (const part of file) {
    for (const { head, bytes } of reader.take(part)) await take(head, bytes);
  }
  return reader.finish();
}

/** A state that was read from a file. */
export interface ReadSnapshot<Machine extends MachineDefinition> {
  readonly head: SnapshotHead;
  /** Answers a query from that state. @throws `INCOMPATIBLE` if the state is of a version that lacks the query. */
  query<Name extends QueryName<Machine>>(
    name: Name,
    ...call: CallArguments<QueryInput<Machine, Name>, never>
  ): QueryOutput<Machine, Name>;
}

/**
 * Loads a file from {@link downloadSnapshot} or `mosaik groups backup` into a machine outside any
 * group. Use it to examine the state, or to copy the state into another group with commands.
 *
 * @param file - The file's bytes in parts of any size, such as a Node.js read stream.
 * @throws `CORRUPT_DATA` if the file is incomplete, damaged, not a snapshot, or from a machine with
 * another name or signature. Errors of the machine's `restore` are passed on.
 * @example
 * ```ts
 * import { createReadStream } from "node:fs";
 *
 * async function totalInBackup(path: string) {
 *   const backup = await readSnapshot(Counter, createReadStream(path));
 *   return backup.query("total");
 * }
 * ```
 */
export async function readSnapshot<Machine extends MachineDefinition>(
  definition: Machine,
  file: SnapshotFile,
): Promise<ReadSnapshot<Machine>> {
  const raw = definition["~raw"];
  const machine = new VersionedMachine(raw.versions);
  const state = new SnapshotRestore(machine, () => {});
  const { head } = await readChunks(file, (head, chunk) => {
    checkMachine(head, raw);
    for (const isOurs of state.take(chunk)) if (!isOurs) throw corrupt("the file is damaged");
  });
  if (!state.finish()) throw corrupt("the file is incomplete or damaged");
  const query = (name: string, ...[input]: unknown[]): unknown => {
    checkName(raw, "query", name, machine.rules.version);
    return machine.query({ name, input });
  };
  return { head, query } as ReadSnapshot<Machine>; // the types are those of the handlers
}

function checkMachine(head: SnapshotHead, { name, signature }: MachineIdentity): void {
  if (head.machine === name && head.signature === signature) return;
  const other = head.machine === name ? `another version of '${name}'` : `'${head.machine}'`;
  throw corrupt(`the snapshot is of ${other}`);
}

type MachineIdentity = Pick<RawDefinition, "name" | "signature">;
