import { MosaikError, type PeerId } from "@mosaik/primitives";
import { PendingCalls } from "../structures/pending-calls.ts";
import { FirstConsumers } from "./first-consumers.ts";
import type { ProducerContext } from "./producer-context.ts";

/** The wait for the known consumers that have not yet come for the recent items. */
type ArrivalWait =
  | { readonly state: "idle" }
  | { readonly state: "waiting"; readonly over: PromiseWithResolvers<void> }
  /** A wait has timed out, and none follows: a consumer that prefers other producers must not delay every flush. */
  | { readonly state: "given-up" };

const idle: ArrivalWait = { state: "idle" };

/** The pending `flush()` calls of a producer, and the consumers that they and `close()` wait for. */
export class Flushes {
  readonly #producer: ProducerContext;
  /** Set if the producer has `recent` and starts online, so that `send()` does not wait for consumers. */
  readonly #expected: FirstConsumers | undefined;
  /** The pending calls, each with the sequence that it waits for. */
  #calls: PendingCalls<number> | undefined;
  #wait = idle;

  constructor(producer: ProducerContext) {
    const { definition, environment, settings, state } = producer;
    this.#producer = producer;
    if (state === "online" && settings.recent !== undefined)
      this.#expected = new FirstConsumers(environment, definition.id, () => this.#endWait());
  }

  /** Resolves when the current wait for consumers is over. It is `undefined` if there is no such wait. */
  get arrival(): Promise<void> | undefined {
    return this.#wait.state === "waiting" ? this.#wait.over.promise : undefined;
  }

  /** Adds a call that waits for all items before `sequence`. */
  add(sequence: number, signal: AbortSignal | undefined): Promise<void> {
    this.#calls ??= new PendingCalls();
    const flushed = this.#calls.add(sequence, signal);
    this.review();
    return flushed;
  }

  /** Settles the calls whose items have left, or are lost. */
  review(): void {
    if (!this.#calls?.size || this.#wait.state === "waiting") return;
    const { direct = [], groups } = this.#producer.subscribers ?? {};
    const positions = [...direct].map(({ position }) => position);
    const sent = Math.min(...positions, groups?.position ?? Number.POSITIVE_INFINITY);
    const lostFrom = groups?.required?.lostFrom ?? Number.POSITIVE_INFINITY;
    for (const flush of this.#calls) {
      if (lostFrom < flush.call) {
        if (this.#producer.environment.context.lifecycle.isTerminating) continue;
        const message = "the producer has closed, and items of a required group are lost";
        flush.reject(new MosaikError("CLOSED", message));
      } else if (sent >= flush.call) flush.resolve();
    }
  }

  /** Begins to wait for the known consumers that have not yet come for the recent items. */
  expectConsumers(): void {
    if (this.#wait.state === "given-up" || !this.#expected?.keepsWaiting()) return;
    if (this.#wait.state === "idle")
      this.#wait = { state: "waiting", over: Promise.withResolvers() };
  }

  /** Records a consumer that was accepted or refused. See {@link FirstConsumers.arrive}. */
  arrive(peer: PeerId, consumersOfNode: number): void {
    this.#expected?.arrive(peer, consumersOfNode);
    if (this.#wait.state === "waiting" && this.#expected?.haveAllArrived()) this.#endWait();
  }

  /** True if the producer expects consumers, and all consumers of this node have come. */
  hasArrived(peer: PeerId): boolean {
    return this.#expected?.hasArrived(peer) ?? false;
  }

  /** Warns if expected consumers have not come for the recent items. */
  warnOfUnserved(): void {
    if (this.#expected !== undefined) this.#producer.stats.warnOfUnserved(this.#expected.absent());
  }

  #endWait(): void {
    const wait = this.#wait;
    this.#expected?.close();
    this.#wait = this.#expected?.haveAllArrived() ? idle : { state: "given-up" };
    if (wait.state === "waiting") wait.over.resolve();
    this.review();
  }
}
