import type { PeerId, Timer } from "@mosaik/primitives";
import { microtasks, OncePerTurn } from "@mosaik/primitives/internal";
import type { ConsumeOptions, ConsumerFrom, Streams } from "@mosaik/streams";
import { defineProblem, type ProblemReporter, type ServiceContext } from "@mosaik/transport";
import type { StreamViewDefinition } from "./define-view.ts";
import { Entries } from "./entries.ts";
import { PassProducers } from "./pass-producers.ts";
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

/** Options of {@link Views.fold}. Only a view of a live stream takes `peers`. */
export interface FoldOptions extends Pick<ConsumeOptions, "peers"> {
  /** Closes the view when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** What one consumer has folded. */
interface Pass<Value> {
  readonly consumer: ConsumerFrom<unknown, "initial-state">;
  readonly entries: Entries<Value>;
  readonly producers: PassProducers;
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
    definition: StreamViewDefinition<unknown, Value>,
    options: Pick<FoldOptions, "peers">,
    onClose: () => void,
  ) {
    super(context, definition, onClose);
    this.#context = context;
    this.#definition = definition;
    this.#problems = context.diagnostics.problems();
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
    const pass: Pass<Value> = {
      consumer: this.#consume(),
      entries: new Entries(this.#definition),
      producers: new PassProducers(),
      missed: 0,
    };
    pass.consumer["~onSurveyChange"](() => this.#reviewing.schedule());
    this.#reviewing.schedule();
    void this.#read(pass);
    return pass;
  }

  /** Brings a pass's knowledge of its producers up to date. Returns false if its consumer is closed. */
  #survey({ consumer, producers }: Pass<Value>): boolean {
    const survey = consumer["~survey"]();
    if (survey !== undefined) producers.update(survey, this.#context.clock.monotonic());
    return survey !== undefined;
  }

  /** Shows the latest pass if it is complete, and begins another if it is also outdated. */
  #review(): void {
    const pass = this.#next ?? this.#shown;
    this.#timer?.cancel();
    if (this.ended.aborted || !this.#survey(pass)) return;
    const { isComplete, isOutdated, overdue, nextDueMs } = pass.producers;
    this.#reportLacking(pass.producers);
    if (isComplete && pass === this.#next) this.#show(pass);
    if (isComplete && !this.isReady) this.setReady(true);
    if (isOutdated && this.isReady && pass === this.#shown) this.#next = this.#startPass();
    // The outdated pass may hold the very place that its successor needs.
    else if (pass === this.#next && [...overdue.values()].includes("no-capacity"))
      void this.#shown.consumer.close();
    if (nextDueMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#context;
    this.#timer = clock.after(Math.max(1, nextDueMs - clock.monotonic()), () => this.#review());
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
    for (const producer of this.#lacking) {
      if (producers.lacks(producer)) continue;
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
  }

  async #read(pass: Pass<Value>): Promise<void> {
    /** The producers whose further items follow a state that this pass has left out. */
    const ignored = new Set<PeerId>();
    for await (const delivery of pass.consumer.deliveries()) {
      if (this.ended.aborted || (pass !== this.#shown && pass !== this.#next)) return;
      const { producer } = delivery;
      if (ignored.has(producer)) continue;
      if (delivery.kind === "item") this.#foldItem(pass, delivery.item, producer);
      else if (delivery.kind === "gap") this.#countGap(pass, producer, delivery.count);
      else if (!this.#foldState(pass, delivery.items, producer)) ignored.add(producer);
    }
  }

  /** Returns false if the state is left to a later pass. */
  #foldState(pass: Pass<Value>, items: readonly unknown[], producer: PeerId): boolean {
    this.#survey(pass);
    this.#reviewing.schedule();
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
