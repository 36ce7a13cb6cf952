import { detached, encodeHex } from "@mosaik/primitives";
import type { AnyMember } from "../member/joined-group.ts";
import { SnapshotRestore, type SnapshotSink } from "../member/replica.ts";
import type { SnapshotStage } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";
import { emptyChain, extendChain } from "./snapshot-file.ts";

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

/** Upload of a state to one member: staged chunk by chunk, and restored after the last one. */
export class SnapshotImport {
  readonly #member: AnyMember;
  readonly #hash: Hash;
  readonly #stage: SnapshotStage;
  /** A machine outside the group reads the state first: one that fails later would halt the group. */
  readonly #trial: SnapshotSink;
  #chain: Uint8Array = emptyChain;
  #next = 0;

  /** @throws RangeError if the state does not fit the member. */
  constructor(member: AnyMember, hash: Hash, { machine, signature, position, term }: SnapshotPart) {
    const { name, signature: own } = member.definition;
    if (signature !== own) {
      const other =
        machine === name ? `another version of '${name}'` : `'${machine}', not '${name}'`;
      throw new RangeError(`the state is of ${other}`);
    }
    this.#member = member;
    this.#hash = hash;
    this.#trial = new SnapshotRestore(
      detached(() => member.definition.create()),
      () => {},
    );
    this.#stage = member.operator.stageState(position, term);
  }

  get member(): AnyMember {
    return this.#member;
  }

  /**
   * Adds a part. After the last one, resolves as `restoreState` does.
   *
   * @throws RangeError, or errors of the machine and the storage: the group is unchanged.
   */
  async add({ chunk, bytes, hash }: SnapshotPart): Promise<string | undefined> {
    if (chunk !== this.#next) throw new RangeError(`expected chunk ${this.#next}`);
    this.#next++;
    if (bytes !== undefined) {
      this.#chain = extendChain(this.#hash, this.#chain, bytes);
      if (detached(() => [...this.#trial.take(bytes)]).includes(false)) throw unreadable();
      await this.#stage.write(bytes);
      return undefined;
    }
    if (hash !== encodeHex(this.#chain)) throw new RangeError("the chunks do not match their hash");
    if (!this.#trial.finish()) throw unreadable();
    await this.#stage.finish();
    return this.#member.operator.restoreState(this.#stage.meta);
  }

  /** Removes the staged state, unless it was restored. */
  discard(): Promise<void> {
    return this.#stage.discard();
  }
}

function unreadable(): RangeError {
  return new RangeError("the chunks are not a complete state of this machine");
}
