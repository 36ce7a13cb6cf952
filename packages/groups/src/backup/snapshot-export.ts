import type { Infer } from "@mosaik/primitives";
import { encodeHex, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { defineSection } from "@mosaik/transport";
import * as v from "valibot";
import { captureIdleMs, capturePendingMs, capturesMax } from "../config.ts";
import { hasStopped } from "../groups.ts";
import type { AnyMember } from "../member/joined-group.ts";
import { emptyChain, extendChain } from "../snapshots/snapshot-file.ts";
import type { SnapshotSource } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/**
 * Reads a node's copy of a group's state, chunk by chunk. {@link downloadSnapshot} does this for
 * you.
 *
 * A request without `name` captures the current state, and returns the first chunk with the
 * capture's name. Pass that name in further requests. A node holds at most two captures, each until
 * it has been read or has been idle for a minute, and limits the rate to some megabytes per second.
 *
 * The state of a persistent machine is first copied to a file. Meanwhile the answers have
 * `isPending`, and the client must ask for the first chunk again.
 */
export const GroupSnapshotSection = defineSection("groups.snapshot", {
  version: 1,
  isContent: true,
  query: v.object({ group: text, name: v.optional(text), chunk: count }),
  value: v.object({
    name: text,
    machine: text,
    signature: text,
    /** The log position of the state. */
    position: count,
    /** The term in which the state was captured. */
    term: count,
    /** True while the state is being copied. Only `name` counts in such an answer. */
    isPending: v.optional(v.boolean()),
    /** Absent after the last chunk: then `hash` covers all chunks. */
    bytes: v.optional(v.custom<Uint8Array>((it) => it instanceof Uint8Array)),
    hash: v.optional(text),
  }),
});

type ExportAnswer = Infer<typeof GroupSnapshotSection.value>;
type Query = Infer<typeof GroupSnapshotSection.query>;

/** A captured state that a diagnostics client is reading. */
interface Capture {
  readonly facts: Pick<ExportAnswer, "name" | "machine" | "signature" | "position" | "term">;
  readonly group: string;
  readonly member: AnyMember;
  /** The chunks of a machine in memory, or the copy of a persistent machine's state. */
  readonly content: Iterator<Uint8Array | undefined> | Promise<SnapshotSource>;
  /** The next chunk. */
  next: number;
  chain: Uint8Array;
  usedMs: number;
}

/**
 * The export of group states to diagnostics clients, chunk by chunk, each as it was when it was
 * captured.
 */
export class SnapshotExport {
  readonly #context: Pick<ServiceContext, "clock" | "random">;
  readonly #hash: Hash;
  readonly #captures = new Map<string, Capture>();
  #isWatching = false;

  constructor(context: Pick<ServiceContext, "clock" | "random">, hash: Hash) {
    this.#context = context;
    this.#hash = hash;
  }

  /**
   * The next chunk of a capture, or the first one of a new capture. A capture is released after its last
   * chunk, or when reading it fails.
   *
   * @throws Error where too many captures are open, the capture has expired, or chunks are
   * requested out of order; errors of the machine and the storage.
   */
  answer({ name, chunk, group }: Query, member: AnyMember): ExportAnswer | Promise<ExportAnswer> {
    this.#dropIdle();
    const capture = name === undefined ? this.#capture(member, group) : this.#captures.get(name);
    if (capture?.group !== group)
      throw new Error("the capture has expired: start again without a name");
    if (capture.next !== chunk) throw new Error(`expected a request for chunk ${capture.next}`);
    capture.usedMs = this.#context.clock.monotonic();
    const { content } = capture;
    const failed = (error: unknown): never => {
      this.#release(capture);
      throw error;
    };
    if (content instanceof Promise) return this.#readCopy(capture, content, chunk).catch(failed);
    try {
      return this.#deliver(capture, nextChunk(content));
    } catch (error) {
      return failed(error);
    }
  }

  #capture(member: AnyMember, group: string): Capture {
    if (this.#captures.size >= capturesMax)
      throw new Error(`${capturesMax} snapshots are already being read: try again later`);
    const { definition, replica, checkpoints } = member;
    const name = encodeHex(this.#context.random.bytes(16));
    const facts = {
      name,
      machine: definition.name,
      signature: definition.signature,
      position: replica.position,
      term: member.status.value.term,
    };
    const content = checkpoints?.exportSnapshot() ?? replica.snapshot()[Symbol.iterator]();
    const capture = { facts, group, member, content, next: 0, chain: emptyChain, usedMs: 0 };
    this.#captures.set(name, capture);
    this.#watch();
    return capture;
  }

  async #readCopy(
    capture: Capture,
    copy: Promise<SnapshotSource>,
    chunk: number,
  ): Promise<ExportAnswer> {
    const { facts, member } = capture;
    const isCopied = await waitAtMost(this.#context.clock, capturePendingMs, copy);
    if (!isCopied) return { ...facts, isPending: true };
    const source = await copy;
    // The copy is in the storage of the member, and ends with it.
    if (hasStopped(member.status.value)) throw new Error("the member has stopped");
    const bytes = chunk < source.chunks ? await source.read(chunk) : undefined;
    if (capture.next !== chunk) throw new Error(`chunk ${chunk} was requested twice`);
    // The copy may have had to wait for another one, and is then of a later state than `facts` says.
    const { index: position, term } = source.meta;
    return { ...this.#deliver(capture, bytes), position, term: Math.max(term, facts.term) };
  }

  /** The answer with the next chunk, or with the hash after the last one. */
  #deliver(capture: Capture, bytes: Uint8Array | undefined): ExportAnswer {
    capture.next += 1;
    if (bytes === undefined) {
      this.#release(capture);
      return { ...capture.facts, hash: encodeHex(capture.chain) };
    }
    capture.chain = extendChain(this.#hash, capture.chain, bytes);
    return { ...capture.facts, bytes };
  }

  #release({ facts, content }: Capture): void {
    if (!this.#captures.delete(facts.name) || !(content instanceof Promise)) return;
    content.then((source) => source.close()).catch(() => {}); // it is removed at the next start
  }

  /** Checks for idle captures while there are any. */
  #watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#context.clock.after(captureIdleMs, () => {
      this.#isWatching = false;
      this.#dropIdle();
      if (this.#captures.size > 0) this.#watch();
    });
  }

  #dropIdle(): void {
    const since = this.#context.clock.monotonic() - captureIdleMs;
    for (const capture of this.#captures.values()) {
      if (capture.usedMs <= since) this.#release(capture);
    }
  }
}

function nextChunk(chunks: Iterator<Uint8Array | undefined>): Uint8Array | undefined {
  for (let step = chunks.next(); !step.done; step = chunks.next()) {
    if (step.value !== undefined) return step.value;
  }
  return undefined;
}
