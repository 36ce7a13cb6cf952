import {
  checkOptions,
  encodeHex,
  equalBytes,
  type GroupId,
  MosaikError,
  type OptionNames,
  waitOptions,
} from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import { GroupSnapshotSection, RestoreAction } from "./diagnostics.ts";
import { SnapshotRestore } from "./member/replica.ts";
import {
  decodeHead,
  emptyChain,
  encodeHead,
  extendChain,
  framed,
  RecordSplitter,
  type SnapshotHead,
} from "./snapshots/snapshot-file.ts";
import type { MachineDefinition, StateMachine } from "./state-machine.ts";

/**
 * The present state of a group at an inspected node, as the bytes of a file for
 * {@link readSnapshot}: chunk by chunk, at the rate that the node allows.
 *
 * @throws `CORRUPT_DATA` where the chunks do not match their hash;
 * the errors of `DiagnosticsClient.read`, with `HANDLER_FAILED` where the node keeps
 * no state of the group, or two other clients are reading it; the reason of `signal`. Discard the
 * file after an error.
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
  for (let chunk = 0; ; chunk++) {
    const query = { group, chunk, ...(name === undefined ? {} : { name }) };
    const told = await inspection.read(GroupSnapshotSection, {
      query,
      ...(signal === undefined ? {} : { signal }),
    });
    const { machine, signature, position, term } = told;
    const head = { group, machine, signature, position, term };
    if (name === undefined) yield framed(encodeHead(head));
    name = told.name;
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

/** Options of {@link uploadSnapshot}. */
export interface UploadOptions {
  /** The last committed position of the present state that may be given up. Default: none. */
  readonly discards?: number;
  readonly signal?: AbortSignal;
}

const uploadNames: OptionNames<UploadOptions> = { discards: true, signal: true };

/**
 * Replaces the state of a group by that of a file written by {@link downloadSnapshot}: an inspected
 * member continues the group alone with it, in a new instance, whose id is returned. Other members
 * join that one with {@link JoinInstanceAction}; new ones do so by themselves.
 *
 * @param file - its bytes, in parts of any size.
 * @throws `CORRUPT_DATA` where the file is not a snapshot, or damaged;
 * `HANDLER_FAILED` where the member refuses it: another machine, or more was
 * committed than `discards`.
 */
export async function uploadSnapshot(
  inspection: DiagnosticsClient,
  group: GroupId,
  file: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  options: UploadOptions = {},
): Promise<string> {
  checkOptions("uploadSnapshot()", options, uploadNames);
  const { discards = 0, signal } = options;
  let head: SnapshotHead | undefined;
  let last: Uint8Array | undefined;
  let chunk = 0;
  const send = async (rest: { bytes: Uint8Array } | { hash: string }) => {
    const { machine, signature, position, term } = head ?? incomplete();
    const part = { group, machine, signature, position, term, chunk: chunk++, discards, ...rest };
    return inspection.act(RestoreAction, part, signal === undefined ? {} : { signal });
  };
  for await (const frame of framesOf(file)) {
    if (head === undefined) {
      head = decodeHead(frame);
      if (head === undefined) throw bad("the file is not a snapshot of a group");
      continue;
    }
    if (last !== undefined) await send({ bytes: last });
    last = frame;
  }
  const { instance } = await send({ hash: encodeHex(last ?? incomplete()) });
  return instance ?? incomplete();
}

/** A state that was read from a file. */
export interface ReadSnapshot<Machine> {
  readonly head: SnapshotHead;
  /** A machine in that state. It belongs to no group. */
  readonly machine: Machine;
}

/**
 * Reads a file written by {@link downloadSnapshot} or `mosaik groups snapshot` into a machine, to
 * examine the state or to copy it into another group by commands.
 *
 * @param file - its bytes, in parts of any size, for example from `createReadStream` of `node:fs`.
 * @throws `CORRUPT_DATA` where the file is not a snapshot, is damaged or
 * incomplete, or belongs to a machine with another signature; errors of the machine's `restore`.
 */
export async function readSnapshot<Command, Result, Query, Answer>(
  definition: MachineDefinition<Command, Result, Query, Answer>,
  file: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<ReadSnapshot<StateMachine<Command, Result, Query, Answer>>> {
  const machine = definition.create();
  const state = new SnapshotRestore(machine, () => {});
  let head: SnapshotHead | undefined;
  let chain = emptyChain;
  let last: Uint8Array | undefined;
  for await (const frame of framesOf(file)) {
    if (head === undefined) head = headOf(frame, definition);
    else {
      if (last !== undefined) {
        chain = extendChain(systemSha256, chain, last);
        for (const isOurs of state.take(last)) if (!isOurs) throw bad("the file is damaged");
      }
      last = frame;
    }
  }
  if (head === undefined || last === undefined) throw bad("the file is incomplete");
  if (!equalBytes(last, chain) || !state.finish()) throw bad("the file is incomplete or damaged");
  return { head, machine };
}

function headOf(frame: Uint8Array, { name, signature }: Signed): SnapshotHead {
  const head = decodeHead(frame);
  if (head === undefined) throw bad("the file is not a snapshot of a group");
  if (head.signature === signature) return head;
  const other = head.machine === name ? `another version of '${name}'` : `'${head.machine}'`;
  throw bad(`the snapshot is of ${other}`);
}

type Signed = Pick<MachineDefinition, "name" | "signature">;

async function* framesOf(
  file: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const cutter = new RecordSplitter();
  for await (const part of file) {
    const frames = cutter.take(part);
    if (frames === undefined) throw bad("the file is damaged or not a snapshot of a group");
    yield* frames;
  }
  if (!cutter.isEven) throw bad("the file is incomplete");
}

function incomplete(): never {
  throw bad("the file is incomplete");
}

function bad(message: string): MosaikError {
  return new MosaikError("CORRUPT_DATA", message);
}
