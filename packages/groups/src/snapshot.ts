import { type GroupId, isMosaikError, MosaikError } from "@mosaik/primitives";
import { checkOptions, encodeHex, equalBytes, waitOptions } from "@mosaik/primitives/internal";
import { systemSha256 } from "@mosaik/primitives/system";
import type { DiagnosticsClient } from "@mosaik/transport";
import { GroupSnapshotSection } from "./backup/snapshot-export.ts";
import { recordReserveBytes } from "./config.ts";
import { RestoreAction } from "./diagnostics.ts";
import type { MachineDefinition, RawDefinition } from "./machine-definition.ts";
import type { CallArguments, QueryInput, QueryName, QueryOutput } from "./machine-types.ts";
import { VersionedMachine } from "./machine-versions.ts";
import { checkName } from "./named-call.ts";
import { SnapshotRestore } from "./replica/replica.ts";
import {
  decodeHead,
  emptyChain,
  encodeHead,
  extendChain,
  framed,
  RecordJoiner,
  type SnapshotHead,
} from "./snapshots/snapshot-file.ts";

/**
 * Downloads the current state of a group from an inspected node. It yields the bytes of a file for
 * {@link readSnapshot} or {@link uploadSnapshot}, at the rate that the node allows (at most 13 MB
 * per second).
 *
 * A persistent machine first copies its state to a file, and an empty part is yielded every second
 * meanwhile. Discard the file after any error.
 *
 * @throws `CORRUPT_DATA` if the chunks do not match their hash.
 * @throws `HANDLER_FAILED` if the node does not keep the group's state, or two other clients are
 * already reading it.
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
  const { signal } = options;
  let name: string | undefined;
  let chain = emptyChain;
  for (let chunk = 0; ; ) {
    const query = { group, chunk, ...(name === undefined ? {} : { name }) };
    const told = await whenAccepted(() =>
      inspection.read(GroupSnapshotSection, { query, ...(signal && { signal }) }),
    );
    name = told.name;
    if (told.isPending) {
      yield new Uint8Array(); // a sign of life, for callers that limit the time between two parts
      continue;
    }
    const { machine, signature, position, term } = told;
    const head = { group, machine, signature, position, term };
    if (chunk++ === 0) yield framed(encodeHead(head));
    if (told.bytes === undefined) {
      if (told.hash !== encodeHex(chain))
        throw bad("the chunks do not match the hash of the captured state");
      yield framed(chain);
      return head;
    }
    chain = extendChain(systemSha256, chain, told.bytes);
    yield framed(told.bytes);
  }
}

/**
 * Repeats a request while the node refuses it as one of too many. The node has done nothing then, and has
 * delayed its refusal by a second, so no pause is needed here.
 */
async function whenAccepted<Value>(request: () => Promise<Value>): Promise<Value> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!isMosaikError(error, "OVERLOADED") || attempt === busyAttemptsMax) throw error;
    }
  }
}

/** More refusals in a row mean that something else uses up the requests of the connection. */
const busyAttemptsMax = 10;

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
 * @throws `HANDLER_FAILED` if the member refuses the file, for example because it belongs to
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
  let chunk = 0;
  const partOf = ({ machine, signature, position, term }: SnapshotHead) => {
    return { group, machine, signature, position, term, chunk: chunk++ };
  };
  const { head, hash } = await readChunks(file, async (head, bytes) => {
    try {
      const part = { ...partOf(head), bytes };
      await whenAccepted(() => inspection.act(RestoreAction, part, options));
    } catch (cause) {
      // It does not matter whether this chunk has arrived: only the last part changes the group.
      if (!isMosaikError(cause, "UNKNOWN_OUTCOME")) throw cause;
      const message = "the connection ended during the upload, and the group is unchanged";
      throw new MosaikError("UNAVAILABLE", message, { cause });
    }
  });
  options.signal?.throwIfAborted();
  const last = { ...partOf(head), hash };
  const { instance } = await whenAccepted(() => inspection.act(RestoreAction, last));
  if (instance !== undefined) return instance;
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
    for (const isOurs of state.take(chunk)) if (!isOurs) throw bad("the file is damaged");
  });
  return { head, firstChunk };
}

/** Passes each chunk of a file to `take`, and compares their hash with the one at its end. */
async function readChunks(
  file: SnapshotFile,
  take: (head: SnapshotHead, chunk: Uint8Array) => Promise<void> | void,
): Promise<{ readonly head: SnapshotHead; readonly hash: string }> {
  let head: SnapshotHead | undefined;
  let chain = emptyChain;
  let last: Uint8Array | undefined;
  for await (const frame of framesOf(file)) {
    if (head === undefined) {
      head = decodeHead(frame);
      if (head === undefined) throw bad("the file is not a snapshot of a group");
      continue;
    }
    if (last !== undefined) {
      chain = extendChain(systemSha256, chain, last);
      await take(head, last);
    }
    last = frame;
  }
  if (head === undefined || last === undefined) throw bad("the file is incomplete");
  if (!equalBytes(last, chain)) throw bad("the file is incomplete or damaged");
  return { head, hash: encodeHex(chain) };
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
 * Loads a file from {@link downloadSnapshot} or `mosaik groups snapshot` into a machine outside any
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
    for (const isOurs of state.take(chunk)) if (!isOurs) throw bad("the file is damaged");
  });
  if (!state.finish()) throw bad("the file is incomplete or damaged");
  const query = (name: string, ...[input]: unknown[]): unknown => {
    checkName(raw, "query", name, machine.rules.version);
    return machine.query({ name, input });
  };
  return { head, query } as ReadSnapshot<Machine>; // the types are those of the handlers
}

function checkMachine(head: SnapshotHead, { name, signature }: MachineIdentity): void {
  if (head.machine === name && head.signature === signature) return;
  const other = head.machine === name ? `another version of '${name}'` : `'${head.machine}'`;
  throw bad(`the snapshot is of ${other}`);
}

type MachineIdentity = Pick<RawDefinition, "name" | "signature">;

async function* framesOf(file: SnapshotFile): AsyncGenerator<Uint8Array> {
  const joiner = new RecordJoiner(recordReserveBytes);
  for await (const part of file) {
    const frames = joiner.take(part);
    if (frames === undefined) throw bad("the file is damaged or not a snapshot of a group");
    yield* frames;
  }
  if (!joiner.isBetweenRecords) throw bad("the file is incomplete");
}

function bad(message: string): MosaikError {
  return new MosaikError("CORRUPT_DATA", message);
}
