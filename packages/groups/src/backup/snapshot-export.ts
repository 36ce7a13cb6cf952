import type { Clock } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import type { TransferStream } from "@mosaik/transport/internal";
import { capturePendingMs, capturesMax } from "../config.ts";
import { hasStopped } from "../groups.ts";
import type { AnyMember } from "../member/joined-group.ts";
import { emptyChain, encodeHead, extendChain, lengthOf } from "../snapshots/snapshot-file.ts";
import { TimeSlicer } from "../snapshots/time-slicer.ts";
import { type SnapshotSource, snapshotBufferBytes } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";

/** The state of a group at one moment. */
interface Capture {
  readonly position: number;
  readonly term: number;
  /** Each chunk is valid until the next is requested. */
  readonly chunks: AsyncIterable<{
    readonly bytes: Uint8Array;
    readonly digest?: Uint8Array | undefined;
  }>;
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
    const copy = member.checkpoints?.exportSnapshot();
    this.#captures++;
    try {
      const { position, term, chunks } =
        copy === undefined ? this.#capture(member) : await this.#awaitCopy(member, copy, stream);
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

  #capture({ replica, status }: AnyMember): Capture {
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

  async #awaitCopy(
    { status }: AnyMember,
    copy: Promise<SnapshotSource>,
    stream: TransferStream,
  ): Promise<Capture> {
    const { term } = status.value;
    while (!(await waitAtMost(this.#clock, capturePendingMs, copy))) await stream.write();
    const source = await copy;
    const buffer = new Uint8Array(snapshotBufferBytes);
    async function* chunks(): Capture["chunks"] {
      for (let chunk = 0; chunk < source.chunks; chunk++) {
        // The copy is in the storage of the member, and ends with it.
        if (hasStopped(status.value)) throw new Error("the member has stopped");
        yield { bytes: await source.read(chunk, buffer), digest: source.digestOf?.(chunk) };
      }
    }
    // The copy may have had to wait for another one, and is then of a later state.
    return {
      position: source.meta.index,
      term: Math.max(source.meta.term, term),
      chunks: chunks(),
    };
  }

  /** A copy that is still being made keeps counting, so that clients which give up cannot pile up copies. */
  async #release(copy: Promise<SnapshotSource> | undefined): Promise<void> {
    const source = await copy?.catch(() => undefined); // it has failed the transfer
    this.#captures--;
    await source?.close().catch(() => {}); // it is removed at the next start
  }
}
