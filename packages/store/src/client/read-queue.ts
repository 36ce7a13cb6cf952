import type { MosaikError, Timer } from "@mosaik/primitives";
import { backoffMs, OncePerTurn } from "@mosaik/primitives/internal";
import { readsInFlightMax, requestTimeoutMs, retryBackoff } from "../config.ts";
import { inMessages, type Numbered, type WitnessOffer } from "../engine/wire.ts";
import { ByteBudget, type PendingRequest, type QueueHost, StallDetector } from "./requests.ts";
import { type DataNodes, Witnesses } from "./witnesses.ts";

/** A read. An early page is never sent again, because its request may rest on what one data node remembers. */
interface PendingRead extends PendingRequest {
  readonly isEarly?: boolean;
}

/**
 * A client's pending reads. The reads of one turn of the event loop share a message, and therefore
 * one confirmation round among the data nodes.
 */
export class ReadQueue {
  readonly #host: QueueHost;
  readonly #budget = new ByteBudget();
  readonly #stall = new StallDetector();
  readonly #sending: OncePerTurn;
  readonly #witnesses: Witnesses;
  #waiting: PendingRequest[] = [];
  /**
   * The reads that the data node has not answered. A read that has ended meanwhile, or has got
   * a new id, still occupies its place in the window.
   */
  readonly #sent = new Map<number, PendingRead | undefined>();
  /** The new ids of the reads that were sent again because a witness is late, by their first ids. `#sent` has both. */
  readonly #hedges = new Map<number, number>();
  #lastId = 0;
  #pending = 0;
  #failures = 0;
  #answeredAtMs = Number.NEGATIVE_INFINITY;
  #pause: Timer | undefined;

  constructor(host: QueueHost, dataNodes: DataNodes) {
    this.#host = host;
    this.#witnesses = new Witnesses(host.clock, dataNodes, {
      confirmed: (answers) => this.answered(answers),
      late: (ids) => this.#hedge(ids),
      unconfirmed: (ids) => this.#sendAgain(ids),
    });
    this.#sending = new OncePerTurn(host.clock, () => this.#send());
  }

  get isBusy(): boolean {
    return this.#pending > 0;
  }

  /** Returns whether the requests have stalled. Call it once for each ping. */
  checkStall(): boolean {
    return this.#stall.tick(this.isBusy);
  }

  /** When a read was last answered, in terms of {@link QueueHost.waitedMs}. */
  get answeredAtMs(): number {
    return this.#answeredAtMs;
  }

  /** @throws `OVERLOADED` if too many bytes are pending. */
  add(read: PendingRequest): void {
    this.#budget.take(read);
    this.#pending++;
    this.#waiting.push(read);
    this.#sending.schedule();
  }

  /**
   * Asks at once for a page that is not needed yet, and returns the id of that read, or nothing if there is no room.
   *
   * @param page - its request, or the id of the read of the page before it.
   * @param ended - gets the outcome, or nothing if the page was not read.
   */
  askAhead(page: Uint8Array | number, ended: (outcome?: Uint8Array) => void): number | undefined {
    const link = this.#host.link();
    if (link === undefined || this.#sent.size >= readsInFlightMax) return undefined;
    const id = ++this.#lastId;
    const read: PendingRead = {
      bytes: new Uint8Array(),
      deadlineMs: this.#host.waitedMs() + requestTimeoutMs,
      signal: undefined,
      isEarly: true,
      answered: ended,
      failed: () => ended(),
    };
    this.#budget.take(read, true);
    this.#pending++;
    this.#sent.set(id, read);
    const which = typeof page === "number" ? { after: page } : { after: 0, request: page };
    link.send({ kind: "read-ahead", id, ...which });
    return id;
  }

  /** Sends the waiting reads, now that a data node is ready. */
  resume(): void {
    if (this.#waiting.length > 0) this.#sending.schedule();
  }

  /** The link has ended, so every read has to be sent again. */
  detached(): void {
    this.#takeBack([...this.#sent.keys()]);
    this.#witnesses.close();
  }

  /** The leader has named the voters that can confirm its reads. */
  offered(offer: WitnessOffer): void {
    const link = this.#host.link();
    if (link !== undefined) void this.#witnesses.choose(link, offer);
  }

  /** Ends the backoff, because earlier refusals say nothing about another data node or leader. */
  routeChanged(): void {
    this.#failures = 0;
    this.#pause?.cancel();
    this.#pause = undefined;
  }

  answered(answers: readonly Numbered[]): void {
    this.#failures = 0;
    this.#stall.answered();
    this.#answeredAtMs = this.#host.waitedMs();
    for (const answer of answers) {
      if (this.#witnesses.holds(answer)) continue;
      const [id, outcome] = answer;
      const read = this.#sent.get(id) ?? this.#takeFromHedge(id);
      this.#sent.delete(id);
      if (read === undefined) continue;
      this.#finish(read);
      read.answered(outcome);
    }
    this.resume();
  }

  notRead(ids: readonly number[]): void {
    // Readers ask beyond their last page, which says nothing about the data node.
    const areEarly = ids.every((id) => this.#sent.get(id)?.isEarly);
    this.#takeBack(ids);
    if (areEarly) return this.resume();
    const { clock, random } = this.#host;
    this.#pause ??= clock.after(backoffMs(retryBackoff, ++this.#failures, random), () => {
      this.#pause = undefined;
      this.resume();
    });
  }

  /**
   * Fails the reads whose deadline has passed. Reads do not time out while the queue is moving, as
   * it does on a slow link.
   */
  expire(): void {
    const nowMs = this.#host.waitedMs();
    if (nowMs < this.#answeredAtMs + requestTimeoutMs) return;
    let error: MosaikError | undefined;
    this.#failWhere(
      ({ deadlineMs }) => deadlineMs <= nowMs,
      () => {
        error ??= this.#host.explain();
        return error;
      },
    );
  }

  failAll(error: MosaikError): void {
    this.#pause?.cancel();
    this.#pause = undefined;
    this.#failWhere(
      () => true,
      () => error,
    );
  }

  #failWhere(isOver: (read: PendingRequest) => boolean, explain: () => MosaikError): void {
    const over = this.#waiting.filter(isOver);
    if (over.length > 0) this.#waiting = this.#waiting.filter((read) => !isOver(read));
    for (const [id, read] of this.#sent) {
      if (read === undefined || !isOver(read)) continue;
      this.#sent.set(id, undefined);
      over.push(read);
    }
    for (const read of over) {
      this.#finish(read);
      read.failed(explain());
    }
  }

  #finish(read: PendingRequest): void {
    this.#pending--;
    this.#budget.give(read);
  }

  /** Sends reads a second time, without witnesses. They get new ids, because only those answers need no confirmation. */
  #hedge(ids: readonly number[]): void {
    const link = this.#host.link();
    if (link === undefined || this.#sent.size + ids.length > readsInFlightMax)
      return this.#sendAgain(ids);
    const numbered: Numbered[] = [];
    for (const id of ids) {
      const read = this.#sent.get(id);
      if (read === undefined) continue;
      this.#sent.set(id, undefined);
      this.#sent.set(++this.#lastId, read);
      this.#hedges.set(id, this.#lastId);
      numbered.push([this.#lastId, read.bytes]);
    }
    for (const reads of inMessages(numbered)) link.send({ kind: "read", reads });
  }

  /** Takes the read that had this id before it was hedged, unless it has ended or was taken back since. */
  #takeFromHedge(id: number): PendingRead | undefined {
    const newId = this.#hedges.get(id);
    if (newId === undefined) return undefined;
    this.#hedges.delete(id);
    const read = this.#sent.get(newId);
    if (read !== undefined) this.#sent.set(newId, undefined);
    return read;
  }

  #sendAgain(ids: readonly number[]): void {
    this.#takeBack(ids);
    this.resume();
  }

  #takeBack(ids: readonly number[]): void {
    const reads = ids.flatMap((id) => this.#sent.get(id) ?? []);
    for (const id of ids) {
      this.#sent.delete(id);
      this.#hedges.delete(id);
    }
    this.#waiting = [...reads.filter(({ isEarly }) => !isEarly), ...this.#waiting];
    for (const read of reads.filter(({ isEarly }) => isEarly)) {
      this.#finish(read);
      read.failed(undefined);
    }
  }

  #send(): void {
    const link = this.#host.link();
    if (link === undefined || this.#pause !== undefined) return;
    const numbered: Numbered[] = [];
    for (const read of this.#waiting.splice(0, readsInFlightMax - this.#sent.size)) {
      this.#sent.set(++this.#lastId, read);
      numbered.push([this.#lastId, read.bytes]);
    }
    if (numbered.length === 0 || this.#witnesses.send(link, numbered, this.#lastId)) return;
    for (const reads of inMessages(numbered)) link.send({ kind: "read", reads });
  }
}
