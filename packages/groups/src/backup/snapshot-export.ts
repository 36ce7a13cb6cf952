import { type Clock, condition, WatchSource } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import type { TransferStream } from "@mosaik/transport/internal";
import { capturePendingMs, capturesMax } from "../config.ts";
import { hasStopped } from "../groups.ts";
import type { AnyMember } from "../member/joined-group.ts";
import type { Checkpoints } from "../replica/checkpoints.ts";
import { emptyChain, encodeHead, extendChain, lengthOf } from "../snapshots/snapshot-file.ts";
import { TimeSlicer } from "../snapshots/time-slicer.ts";
import {
  type SnapshotChunk,
  type SnapshotSource,
  type SnapshotStage,
  snapshotBufferBytes,
} from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";

/** The state of a group at one moment. */
interface Capture {
  readonly position: number;
  readonly term: number;
  /** Each chunk is valid until the next is requested. */
  readonly chunks: AsyncIterable<SnapshotChunk>;
}

/** Sends the states of groups to diagnostics clients, as snapshot files. */
export class SnapshotExport {
  readonly #clock: Clock;
  readonly #hash: Hash;
  #captures = 0;

  constructor(clock: Clock, hash: Hash) {
    this.#clock = clock;
    this.#hash = hash;
  }

  /**
   * Captures the present state, and resolves once the client has read it.
   *
   * @throws Error if too many states are being read; errors of the stream, the machine and the storage.
   */
  async send(member: AnyMember, group: string, stream: TransferStream): Promise<void> {
    if (this.#captures >= capturesMax)
      throw new Error(`${capturesMax} snapshots are already being read: try again later`);
    const copy = member.machine.checkpoints && new GrowingCopy(member.machine.checkpoints);
    this.#captures++;
    try {
      const { position, term, chunks } =
        copy === undefined ? this.#capture(member) : await this.#follow(member, copy, stream);
      const { name: machine, signature } = member.definition;
      const writeFrame = (bytes: Uint8Array) => stream.write(lengthOf(bytes), bytes);
      await writeFrame(encodeHead({ group, machine, signature, position, term }));
      let chain = emptyChain;
      for await (const { bytes, digest } of chunks) {
        chain = extendChain(this.#hash, chain, bytes, digest);
        await writeFrame(bytes);
      }
      await writeFrame(chain);
      await stream.flush();
    } finally {
      void this.#release(copy);
    }
  }

  #capture({ machine, status }: AnyMember): Capture {
    const { replica } = machine;
    const buffer = new Uint8Array(snapshotBufferBytes);
    const slices = new TimeSlicer(this.#clock);
    const captured = replica.snapshot(undefined, () => buffer);
    async function* chunks(): Capture["chunks"] {
      for (const bytes of captured) {
        if (bytes !== undefined) yield { bytes };
        if (slices.isOver) await slices.turn();
      }
    }
    return { position: replica.position, term: status.value.term, chunks: chunks() };
  }

  async #follow(
    { status }: AnyMember,
    copy: GrowingCopy,
    stream: TransferStream,
  ): Promise<Capture> {
    const { term } = status.value;
    const withSignsOfLife = async <Value>(waiting: Promise<Value>): Promise<Value> => {
      while (!(await waitAtMost(this.#clock, capturePendingMs, waiting))) await stream.write();
      return waiting;
    };
    const stage = await withSignsOfLife(copy.stage);
    const buffer = new Uint8Array(snapshotBufferBytes);
    async function* chunks(): Capture["chunks"] {
      for (let chunk = 0; await withSignsOfLife(copy.has(chunk)); chunk++) {
        // The copy is in the storage of the member, and ends with it.
        if (hasStopped(status.value)) throw new Error("the member has stopped");
        yield await stage.read(chunk, buffer).catch(async (error: unknown) => {
          await withSignsOfLife(copy.complete); // a copy that has failed is discarded, and its error says why
          throw error;
        });
      }
    }
    // The copy may have had to wait for another one, and is then of a later state.
    return { position: stage.meta.index, term: Math.max(stage.meta.term, term), chunks: chunks() };
  }

  /** A copy that is still being made keeps counting, so that clients which give up cannot pile up copies. */
  async #release(copy: GrowingCopy | undefined): Promise<void> {
    const source = await copy?.complete.catch(() => undefined); // it has failed the transfer
    this.#captures--;
    await source?.close().catch(() => {}); // it is removed at the next start
  }
}

/** A copy of a persistent machine's state, which is read while it is written. The writer never waits for the reader. */
class GrowingCopy {
  readonly stage: Promise<SnapshotStage>;
  readonly complete: Promise<SnapshotSource>;
  readonly #progress = new WatchSource({ chunks: 0, hasEnded: false });

  constructor(checkpoints: Checkpoints) {
    const begun = Promise.withResolvers<SnapshotStage>();
    this.stage = begun.promise;
    this.complete = checkpoints.exportSnapshot((stage, chunks) => {
      begun.resolve(stage);
      this.#progress.set({ chunks, hasEnded: false });
    });
    void this.complete
      .catch(begun.reject)
      .then(() => this.#progress.set({ ...this.#progress.value, hasEnded: true }));
  }

  /** Waits until a chunk can be read, or the copy is complete without it. Rejects if the copy has failed. */
  async has(chunk: number): Promise<boolean> {
    await condition(this.#progress, ({ chunks, hasEnded }) => chunk < chunks || hasEnded);
    return !this.#progress.value.hasEnded || chunk < (await this.complete).chunks;
  }
}
