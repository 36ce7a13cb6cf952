import { isMosaikError } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import {
  bytesInFlightMax,
  encodedKeyBytesMax,
  frameWritesMax,
  messageBytesTarget,
  readBytesMax,
  readsInFlightMax,
  watchesMax,
} from "../config.ts";
import { unlessEngineFails } from "../state/engine.ts";
import type { Stamp } from "../state/machine.ts";
import {
  type DataNodeStatus,
  type FrameFailure,
  inParts,
  type KeyspaceLink,
  type KeyspaceMessage,
  type Numbered,
  numberedBytes,
  type Request,
  type WriteFrame,
} from "../wire.ts";
import type { KeyspaceMember } from "./member.ts";
import type { ReadSlices } from "./read-slices.ts";
import type { ServedWatch, Watches } from "./watches.ts";

/** What a link needs from its data node. */
export interface Server {
  readonly context: ServiceContext;
  readonly member: KeyspaceMember;
  readonly watches: Watches;
  readonly readSlices: ReadSlices;
  /** The time for a request; `undefined` if this data node cannot serve requests yet. */
  stamp(): Stamp | undefined;
  status(): Omit<DataNodeStatus, "areWatchesCurrent">;
}

/** A read that has passed the barrier and may be answered. `readAt` is the time at which it arrived. */
interface ReadyRead {
  readonly read: Numbered;
  readonly readAt: number;
}

/**
 * A client has two sessions and may send a frame again before the answer to it has come, so it may exceed the window
 * of one session. Beyond this limit its frames are refused.
 */
const frameBytesPendingMax = 8 * bytesInFlightMax;

/** A data node's end of the link to one client. */
export class ClientLink {
  readonly #link: KeyspaceLink;
  readonly #server: Server;
  readonly #watches = new Map<number, ServedWatch>();
  /** Watches that wait for a barrier before they start. */
  readonly #starting = new Set<ServedWatch>();
  #readyReads: ReadyRead[] = [];
  #readsPending = 0;
  readonly #resumeReads = (): void => this.#answerReads();
  #frameBytesPending = 0;
  /** Whether the peer has asked for the status, and so wants to hear when it changes. */
  #wantsStatus = false;

  constructor(link: KeyspaceLink, server: Server, closed: () => void) {
    this.#link = link;
    this.#server = server;
    link.listen({
      message: (message) => this.#receive(message),
      drained: () => this.#resume(),
      closed: () => {
        for (const watch of this.#watches.values()) server.watches.remove(watch);
        closed();
      },
    });
  }

  /** False for the links over which data nodes only compare their clocks. */
  get isOfClient(): boolean {
    return this.#wantsStatus;
  }

  get watchCount(): number {
    return this.#watches.size;
  }

  sendStatus(): void {
    // A full link carries enough to show that this node is alive, and gets the status when it has drained.
    if (!this.#wantsStatus || this.#link.full) return;
    this.#server.watches.flush();
    let areWatchesCurrent = true;
    for (const { feed } of this.#watches.values()) areWatchesCurrent &&= feed !== undefined;
    this.#link.send({ kind: "status", status: { ...this.#server.status(), areWatchesCurrent } });
  }

  close(): void {
    this.#link.close("going-away");
  }

  #receive(message: KeyspaceMessage): void {
    switch (message.kind) {
      case "write":
        return void this.#write(message.id, message.frame);
      case "read":
        return void this.#read(message.reads);
      case "watch":
        return void this.#watch(message);
      case "unwatch":
        return this.#unwatch(message.id);
      case "ping":
        this.#wantsStatus = true;
        return this.sendStatus();
      case "what-time":
        if (this.#link.full) return;
        return void this.#link.send({
          kind: "time",
          round: message.round,
          wallMs: this.#server.context.clock.now(),
        });
      default:
        return this.#link.close("protocol-violation", `a client does not send "${message.kind}"`);
    }
  }

  #resume(): void {
    this.sendStatus();
    this.#answerReads();
    for (const watch of this.#watches.values()) {
      if (this.#link.full) return;
      if (watch.feed === undefined && !this.#starting.has(watch))
        this.#server.watches.catchUp(watch);
    }
  }

  async #write(id: number, frame: WriteFrame): Promise<void> {
    const link = this.#link;
    if (frame.writes.length === 0 || frame.writes.length > frameWritesMax) {
      return link.close("protocol-violation", `a frame has 1 to ${frameWritesMax} writes`);
    }
    const stamp = this.#server.stamp();
    if (stamp === undefined || this.#frameBytesPending > frameBytesPendingMax) {
      return this.#notWritten(id, "refused");
    }
    const bytes = frame.writes.reduce((sum, write) => sum + write.byteLength, 1_024);
    this.#frameBytesPending += bytes;
    try {
      const result = await this.#server.member.group.execute({
        kind: "frame",
        ...stamp,
        peer: link.peer,
        frame,
      });
      if (typeof result === "string") return this.#notWritten(id, result);
      // The changes go first, so that a client's own watches have seen its write when the write resolves.
      this.#server.watches.flush();
      const numbered = result.map((outcome, at): Numbered => [at, outcome]);
      for (const outcomes of inParts(numbered, numberedBytes))
        link.send({ kind: "written", id, outcomes });
    } catch (error) {
      if (isMosaikError(error, "TOO_LARGE")) return link.close("protocol-violation", error.message);
      const hadNoEffect = isMosaikError(error, "NO_QUORUM") || isMosaikError(error, "OVERLOADED");
      this.#notWritten(id, hadNoEffect ? "refused" : "uncertain");
    } finally {
      this.#frameBytesPending -= bytes;
    }
  }

  #notWritten(id: number, failure: FrameFailure): void {
    this.#link.send({ kind: "not-written", id, failure, version: this.#server.status().version });
  }

  async #read(reads: readonly Numbered[]): Promise<void> {
    this.#readsPending += reads.length;
    if (
      this.#readsPending > readsInFlightMax ||
      reads.some(([, read]) => read.byteLength > readBytesMax)
    ) {
      return this.#link.close("overloaded", "too many or too large reads");
    }
    const readAt = this.#server.stamp()?.now;
    if (readAt === undefined || !(await this.#barrier())) return this.#notRead(reads);
    for (const read of reads) this.#readyReads.push({ read, readAt });
    this.#answerReads();
  }

  /** Waits until the state has every write that was acknowledged before; false if no majority confirms that. */
  async #barrier(): Promise<boolean> {
    try {
      await this.#server.member.group.query(null, { consistency: "strong" });
      return this.#server.member.hasBegun && !this.#link.closed;
    } catch {
      return false; // The status tells the client why, and the client tries again until its deadline.
    }
  }

  /** Answers reads while the link takes them, so that large answers for a slow client are never all in memory. */
  #answerReads(): void {
    const link = this.#link;
    const { readSlices, member } = this.#server;
    const waiting = this.#readyReads;
    const needTime: ReadyRead[] = [];
    let answers: Numbered[] = [];
    let bytes = 0;
    let at = 0;
    const send = (): void => {
      if (answers.length > 0) link.send({ kind: "answers", answers });
      this.#readsPending -= answers.length;
      answers = [];
      bytes = 0;
    };
    for (
      let next = waiting[at];
      next !== undefined && !link.full && !link.closed && readSlices.admit(this.#resumeReads);
      next = waiting[++at]
    ) {
      const {
        read: [id, request],
        readAt,
      } = next;
      const outcome = readSlices.run(() =>
        unlessEngineFails(
          () =>
            member.machine.read(request, readAt, { peer: link.peer, check: undefined }) ??
            "needs-time",
        ),
      );
      if (outcome === undefined) this.#notRead([next.read]);
      else if (outcome === "needs-time") needTime.push(next);
      else {
        answers.push([id, outcome]);
        bytes += outcome.byteLength + 16;
        if (bytes >= messageBytesTarget) send();
      }
    }
    send();
    this.#readyReads = waiting.slice(at);
    if (needTime.length > 0) void this.#readAfterTick(needTime);
  }

  /** Commits the present time, because the reads depend on entries that have just expired, and then answers them. */
  async #readAfterTick(reads: readonly ReadyRead[]): Promise<void> {
    const stamp = this.#server.stamp();
    const ticking =
      stamp && this.#server.member.group.execute({ kind: "tick", ...stamp, writes: [] });
    // As after a failed barrier, the status tells the client why.
    const hasTicked = (await ticking?.catch(() => undefined)) !== undefined;
    if (!hasTicked) return this.#notRead(reads.map(({ read }) => read));
    this.#readyReads.push(...reads);
    this.#answerReads();
  }

  #notRead(reads: readonly Numbered[]): void {
    this.#readsPending -= reads.length;
    this.#link.send({ kind: "not-read", ids: reads.map(([id]) => id) });
  }

  async #watch({
    id,
    collection,
    prefix,
    after,
  }: Extract<Request, { kind: "watch" }>): Promise<void> {
    const { name, kind, codec } = collection;
    const size = prefix.length + name.length + kind.length + codec.length;
    if (
      this.#watches.has(id) ||
      this.#watches.size >= watchesMax ||
      size > 2 * encodedKeyBytesMax
    ) {
      return this.#link.close("overloaded", "too many or too large watches");
    }
    const { version } = this.#server.member.machine.head;
    const cursor = after ?? version;
    const watch: ServedWatch = {
      link: this.#link,
      id,
      collection,
      prefix,
      cursor,
      feed: undefined,
    };
    this.#watches.set(id, watch);
    if (cursor > version) {
      // The client may come from a data node that is ahead of this one. Only the barrier tells that from a bad version.
      this.#starting.add(watch);
      const isCurrent = await this.#barrier();
      this.#starting.delete(watch);
      if (!isCurrent) return this.close();
      if (this.#watches.get(id) !== watch) return;
    }
    this.#server.watches.catchUp(watch);
  }

  #unwatch(id: number): void {
    const watch = this.#watches.get(id);
    this.#watches.delete(id);
    if (watch !== undefined) this.#server.watches.remove(watch);
  }
}
