import { detached, encodeHex } from "@mosaik/primitives/internal";
import type { TransferStream } from "@mosaik/transport/internal";
import type { AnyMember } from "../member/joined-group.ts";
import type { SnapshotLoader } from "../replica/checkpoints.ts";
import { checkImportedLevel, SnapshotRestore } from "../replica/replica.ts";
import { emptyChain, extendChain } from "../snapshots/snapshot-file.ts";
import type { SnapshotStage } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";

/** A part of a state that an operator sends to a member. */
export interface SnapshotPart {
  /** Name and signature of the machine, position and term of the state. */
  readonly machine: string;
  readonly signature: string;
  readonly position: number;
  readonly term: number;
  /** Number of the chunk, from 0. */
  readonly chunk: number;
  /** Absent after the last chunk: then `hash` covers all chunks. */
  readonly bytes?: Uint8Array | undefined;
  readonly hash?: string | undefined;
}

/** The uploads that a node is receiving, at most one for each of its groups. */
export class SnapshotUploads {
  readonly #hash: Hash;
  /** The uploads that are still arriving. `ended` settles once the files of an upload are gone. */
  readonly #arriving = new Map<
    AnyMember,
    { readonly stream: TransferStream; readonly ended: Promise<void> }
  >();

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  /** Aborts the group's earlier upload, receives a state, and restores it. Resolves as `SnapshotImport.add` does at the end. */
  async receive(
    member: AnyMember,
    head: Pick<SnapshotPart, "machine" | "signature" | "position" | "term">,
    stream: TransferStream,
  ): Promise<string | undefined> {
    // A file of the wrong machine must not abort the upload of a good file.
    const { machine, signature } = head;
    const { name, signature: own } = member.definition;
    if (machine !== name || signature !== own) {
      const other =
        machine === name ? `another version of '${name}'` : `'${machine}', not '${name}'`;
      throw new RangeError(`the state is of ${other}`);
    }
    const earlier = this.#arriving.get(member);
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#arriving.set(member, { stream, ended });
    const leave = (): void => {
      if (this.#arriving.get(member)?.stream === stream) this.#arriving.delete(member);
      end();
    };
    earlier?.stream.abort(new Error("another restore has begun on this node"));
    await earlier?.ended;
    let upload: SnapshotImport | undefined;
    try {
      let chunk = 0;
      upload = new SnapshotImport(member, this.#hash, { ...head, chunk });
      for (let bytes = await stream.read(); bytes?.byteLength; bytes = await stream.read())
        await upload.add({ ...head, chunk: chunk++, bytes });
      const hash = await stream.read();
      // After its last part nothing may discard the upload any more, not even the start of another one.
      leave();
      return await upload.add({ ...head, chunk, hash: hash && encodeHex(hash) });
    } catch (error) {
      await upload?.discard();
      leave();
      throw error;
    }
  }
}

/** Upload of a state to one member: staged chunk by chunk, and restored after the last one. */
class SnapshotImport {
  readonly #member: AnyMember;
  readonly #hash: Hash;
  readonly #stage: SnapshotStage;
  /** A machine outside the group reads the state first: one that fails later would halt the group. */
  readonly #trial: Promise<SnapshotLoader>;
  #state: "loading" | "discarded" | "restored" = "loading";
  #chain: Uint8Array = emptyChain;
  #next = 0;

  constructor(member: AnyMember, hash: Hash, { position, term }: SnapshotPart) {
    this.#member = member;
    this.#hash = hash;
    this.#stage = member.operator.stageState(position, term, member.definition.latestLevel);
    this.#trial = startTrial(member, this.#stage);
    this.#trial.catch(() => {}); // `add` throws it
  }

  /**
   * Adds a part. After the last one, resolves as `restoreState` does.
   *
   * @throws RangeError, or errors of the machine and the storage: the group is unchanged.
   */
  async add({ chunk, bytes, hash }: SnapshotPart): Promise<string | undefined> {
    if (chunk !== this.#next) throw new RangeError(`expected chunk ${this.#next}`);
    this.#next++;
    const trial = await this.#trial;
    if (bytes !== undefined) {
      this.#chain = extendChain(this.#hash, this.#chain, bytes);
      if (detached(() => [...trial.take(bytes)]).includes(false)) throw unreadable();
      // A persistent machine keeps the files that it has loaded, so the log needs no copy of the chunks.
      await (this.#member.machine.checkpoints ? trial.drain?.() : this.#stage.write(bytes));
      return undefined;
    }
    if (hash !== encodeHex(this.#chain)) throw new RangeError("the chunks do not match their hash");
    if (!(await trial.finish())) throw unreadable();
    if (this.#state === "discarded") throw new RangeError("the upload was abandoned");
    const restoring = this.#member.operator.restoreState(this.#stage.meta);
    this.#state = "restored";
    return restoring;
  }

  /** Removes the staged state, unless it was restored. If the storage has failed, its next opening does that. */
  async discard(): Promise<void> {
    if (this.#state === "restored") return;
    this.#state = "discarded";
    await Promise.allSettled([this.#stage.discard(), this.#trial.then((trial) => trial.close?.())]);
  }
}

/**
 * Starts to load a state as the member would: into files if its machine is persistent, or else into memory. A complete
 * state finishes the stage.
 */
async function startTrial(
  { machine: { checkpoints }, definition }: AnyMember,
  stage: SnapshotStage,
): Promise<SnapshotLoader> {
  if (checkpoints !== undefined) return checkpoints.startImport(stage);
  const machine = detached(() => definition.create());
  const restore = new SnapshotRestore(machine, () => checkImportedLevel(machine, stage.meta));
  return {
    take: (chunk) => restore.take(chunk),
    finish: () => restore.finish() && stage.finish().then(() => true),
  };
}

function unreadable(): RangeError {
  return new RangeError("the chunks are not a complete state of this machine");
}
