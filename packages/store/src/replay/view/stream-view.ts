import type { Discovery, PeerEntry } from "@mosaik/discovery";
import type { PeerId, Timer } from "@mosaik/primitives";
import { microtasks, OncePerTurn } from "@mosaik/primitives/internal";
import type { ConsumeOptions, ConsumerFrom, Streams } from "@mosaik/streams";
import { defineProblem, type ProblemReporter, type ServiceContext } from "@mosaik/transport";
import type { StreamViewDefinition } from "./define-view.ts";
import { Entries } from "./entries.ts";
import { PassProducers } from "./pass-producers.ts";
import { type DeliveryKind, PassSources } from "./pass-sources.ts";
import { Sources } from "./sources.ts";
import { View } from "./view.ts";

export const ViewLacksProducer = defineProblem<{ view: string; producer: string }>(
  "view.lacks-producer",
  {
    severity: "warning",
    title: ({ view }) => `The view ${view} lacks a producer`,
    remedy:
      "read the log of that producer and check the connection to it, or leave it out with the option peers of fold()",
  },
);

/** Options of {@link Views.fold}. Only a view of a live stream takes `producers` and `peers`. */
export interface FoldOptions extends Pick<ConsumeOptions, "peers"> {
  /**
   * Says whether the producers of the stream are parts or copies of each other.
   *
   * - `"all"` folds every producer. It suits a board of latest values, and producers that never send the same thing.
   *   A standby or an overlapping deploy doubles a sum.
   * - `"one"` folds one producer, because all are copies of the same source.
   * - A function returns the name of a peer's source, and one producer of each source is folded. It is called again when
   *   the peer's tags change. If it throws or returns no string, that producer is left out, and the node has a problem.
   *
   * The view begins with the producer whose node has started first, by that node's clock. It stays with it until it
   * closes, loses its connection, refuses the view for ten seconds, or has been silent for ten seconds when another of
   * its source sends. It does not switch back for any other reason, so two views can follow different copies.
   *
   * The state of the new producer replaces all that its source has sent. Between producers without a state, the view
   * keeps what it has folded, and **the switch can skip or repeat items**, which `missed` does not count. The other
   * producers still send everything to this node, which discards it.
   */
  readonly producers: "all" | "one" | ((peer: PeerEntry) => string);
  /** Closes the view when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** @throws `TypeError` unless the option `producers` of `fold()` is valid. */
export function checkProducers(value: unknown): void {
  if (value === "all" || value === "one" || typeof value === "function") return;
  const given = typeof value === "string" ? `, not "${value}"` : "";
  throw new TypeError(
    `fold() of a stream needs the option producers: "all", "one" or a function${given}. "all" folds every producer, as a board of latest values does, but an overlapping deploy then doubles a sum. "one" is for producers that are copies of each other. A function returns the name of a peer's source, and one producer of each source is folded`,
  );
}

/** What one consumer has folded. */
interface Pass<Value> {
  readonly consumer: ConsumerFrom<unknown, "initial-state">;
  readonly entries: Entries<Value>;
  readonly producers: PassProducers;
  /** A view of all producers has none. */
  readonly sources: PassSources | undefined;
  missed: number;
}

/**
 * A view of a live stream.
 *
 * A producer's state stands for all that it has sent, and `reduce` cannot take items out again. So once such a producer
 * is gone, a new pass folds what the producers offer then, and replaces the entries when it has caught up. That also
 * covers a producer that comes back with another identity. A pass that is under way is always finished, or frequent
 * departures would keep the view from ever changing.
 *
 * Unless the view folds all producers, {@link Sources} chooses one of each source, and the passes see only those.
 *
 * A pass does not wait for a producer that does not allow this node, or has an incompatible definition. The node
 * still has a problem after ten seconds, unless `peers` leaves that producer out.
 */
export class StreamView<Value> extends View<Value> {
  /** Nothing tells a consumer of the producers that have ended before it began, or that it cannot reach. */
  override readonly partial = true;
  readonly #context: ServiceContext;
  readonly #consume: () => Pass<Value>["consumer"];
  readonly #definition: StreamViewDefinition<unknown, Value>;
  readonly #problems: ProblemReporter;
  readonly #sources: Sources | undefined;
  /** The producers for which the node has a problem. */
  readonly #lacking = new Set<PeerId>();
  readonly #reviewing = new OncePerTurn(microtasks, () => this.#review());
  /** Ends the next wait for a producer. */
  #timer: Timer | undefined;
  #shown: Pass<Value>;
  #next: Pass<Value> | undefined;
  #hasFailed = false;

  constructor(
    context: ServiceContext,
    streams: Streams,
    discovery: Pick<Discovery, "catalog">,
    definition: StreamViewDefinition<unknown, Value>,
    { producers, ...options }: Omit<FoldOptions, "signal">,
    onClose: () => void,
  ) {
    super(context, definition, onClose);
    this.#context = context;
    this.#definition = definition;
    this.#problems = context.diagnostics.problems();
    const entryOf = (peer: PeerId): PeerEntry | undefined => {
      const { me, peers } = discovery.catalog.value;
      return peer === me.peer ? me : peers.get(peer);
    };
    if (producers !== "all")
      this.#sources = new Sources(producers === "one" ? () => "" : producers, entryOf);
    this.#consume = () => streams.consume(definition.from, { ...options, start: "initial-state" });
    this.#shown = this.#startPass();
    this.replace(this.#shown.entries);
  }

  /** The number of items that the producers no longer had, that this node could not read, or on which its functions threw. */
  override get missed(): number {
    return this.#shown.missed;
  }

  override async close(): Promise<void> {
    this.#timer?.cancel();
    this.#problems[Symbol.dispose]();
    await Promise.all([super.close(), this.#shown.consumer.close(), this.#next?.consumer.close()]);
  }

  #startPass(): Pass<Value> {
    const producers = new PassProducers();
    this.#sources?.beginPass(this.#context.clock.monotonic());
    const pass: Pass<Value> = {
      consumer: this.#consume(),
      entries: new Entries(this.#definition),
      producers,
      sources: this.#sources && new PassSources(this.#sources, producers),
      missed: 0,
    };
    pass.consumer["~onSurveyChange"](() => this.#reviewing.schedule());
    this.#reviewing.schedule();
    void this.#read(pass);
    return pass;
  }

  /** Brings a pass's knowledge of its producers up to date. Returns false if its consumer is closed. */
  #survey(pass: Pass<Value>): boolean {
    const survey = pass.consumer["~survey"]();
    if (survey === undefined) return false;
    const nowMs = this.#context.clock.monotonic();
    if (pass === (this.#next ?? this.#shown)) pass.sources?.choose(survey, nowMs, !this.isReady);
    pass.producers.update(pass.sources?.narrow(survey) ?? survey, nowMs);
    // The function `producers` of the application may have closed the view.
    return !this.ended.aborted;
  }

  /** Shows the latest pass if it is complete, and begins another if it is also outdated. */
  #review(): void {
    const pass = this.#next ?? this.#shown;
    this.#timer?.cancel();
    if (this.ended.aborted || !this.#survey(pass)) return;
    const { isComplete, isOutdated, overdue } = pass.producers;
    this.#reportLacking(pass.producers);
    const isUnderWay = !this.isReady || pass === this.#next;
    if (isUnderWay && pass.sources?.isSpoiled) return this.#restart(pass);
    if (isComplete && pass === this.#next) this.#show(pass);
    if (isComplete && !this.isReady) this.setReady(true);
    if (isOutdated && this.isReady && pass === this.#shown) this.#next = this.#startPass();
    // The outdated pass may hold the very place that its successor needs.
    else if (pass === this.#next && [...overdue.values()].includes("no-capacity"))
      void this.#shown.consumer.close();
    const nextDueMs = Math.min(
      pass.producers.nextDueMs,
      this.#sources?.nextDueMs ?? Number.POSITIVE_INFINITY,
    );
    if (nextDueMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#context;
    this.#timer = clock.after(Math.max(1, nextDueMs - clock.monotonic()), () => this.#review());
  }

  #restart(pass: Pass<Value>): void {
    void pass.consumer.close();
    if (pass === this.#next) this.#next = this.#startPass();
    else this.#show(this.#startPass());
  }

  #show(pass: Pass<Value>): void {
    void this.#shown.consumer.close();
    this.#shown = pass;
    this.#next = undefined;
    this.replace(pass.entries);
  }

  /** A problem outlasts the pass that has found it, until the producer answers or leaves. */
  #reportLacking(producers: PassProducers): void {
    const view = this.#definition.name;
    const unnamed = this.#sources?.unnamed;
    for (const producer of this.#lacking) {
      if (producers.lacks(producer) || unnamed?.has(producer)) continue;
      this.#lacking.delete(producer);
      this.#problems.clear(ViewLacksProducer, { producer });
    }
    for (const [producer, refusal] of producers.overdue) {
      // The reason is unknown during an attempt, and the message should not change with each one.
      if (refusal === undefined && this.#lacking.has(producer)) continue;
      this.#lacking.add(producer);
      const message = `the view "${view}" gets nothing from a producer of "${this.#definition.from.name}" (${refusal ?? "no answer"}), so it is incomplete or out of date`;
      this.#problems.set(ViewLacksProducer, { view, producer }, message);
    }
    for (const [producer, error] of unnamed ?? []) {
      this.#lacking.add(producer);
      const message = `the view "${view}" leaves out a producer of "${this.#definition.from.name}", because the function \`producers\` of fold() has thrown or returned no string for it: correct that function, or the tags of the producer`;
      this.#problems.set(ViewLacksProducer, { view, producer }, message, { error });
    }
  }

  async #read(pass: Pass<Value>): Promise<void> {
    /** The producers whose further items follow a state that this pass has left out. */
    const ignored = new Set<PeerId>();
    for await (const delivery of pass.consumer.deliveries()) {
      if (this.ended.aborted || (pass !== this.#shown && pass !== this.#next)) return;
      const { producer } = delivery;
      if (delivery.kind === "initial-state") {
        this.#survey(pass);
        this.#reviewing.schedule();
      }
      if (pass.sources !== undefined && !this.#admit(pass, producer, delivery.kind)) continue;
      if (ignored.has(producer)) continue;
      if (delivery.kind === "item") this.#foldItem(pass, delivery.item, producer);
      else if (delivery.kind === "gap") this.#countGap(pass, producer, delivery.count);
      else if (!this.#foldState(pass, delivery.items, producer)) ignored.add(producer);
    }
  }

  /** Returns false if the pass folds another producer of the same source. */
  #admit(pass: Pass<Value>, producer: PeerId, kind: DeliveryKind): boolean {
    const nowMs = this.#context.clock.monotonic();
    // The next pass gets states and recent items again, which would make a silent producer seem to send.
    const silent = pass === this.#shown ? this.#sources?.hear(producer, nowMs) : undefined;
    if (silent !== undefined && kind === "item") {
      const standings = pass.consumer["~survey"]()?.producers;
      const chosen = standings?.get(silent);
      // Recent items may be very old, and a producer whose large state is on its way is not silent.
      if (standings?.get(producer)?.isCaughtUp && (chosen?.isCaughtUp || !chosen?.isSubscribed)) {
        this.#sources?.takeOver(producer, pass.sources?.hasLeftOutState(producer) === true, nowMs);
        this.#reviewing.schedule();
      }
    }
    return pass.sources?.admit(producer, kind) !== false;
  }

  /** Returns false if the state is left to a later pass. */
  #foldState(pass: Pass<Value>, items: readonly unknown[], producer: PeerId): boolean {
    if (!pass.producers.takeState(producer)) return false;
    for (const item of items) this.#foldItem(pass, item, producer);
    return true;
  }

  #countGap(pass: Pass<Value>, producer: PeerId, count: number | undefined): void {
    if (count !== undefined) pass.missed += count;
    else if (!pass.producers.hasState(producer))
      pass.missed += pass.consumer.position.get(producer)?.sequence ?? 0; // those of the new run
  }

  #foldItem(pass: Pass<Value>, item: unknown, producer: PeerId): void {
    try {
      if (pass === this.#shown) this.fold(item, () => ({ producer }));
      else pass.entries.fold(item, () => ({ producer }));
    } catch (error) {
      // Unlike an event of a log, the item could not be folded later by a corrected release, so stopping would gain nothing.
      pass.missed++;
      if (this.#hasFailed) return;
      this.#hasFailed = true;
      const message = "the functions of a view threw on an item; such items count as missed";
      this.#context.log.error(message, { view: this.#definition.name, error });
    }
  }
}
