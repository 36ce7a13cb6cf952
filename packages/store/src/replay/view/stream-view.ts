import type { PeerId } from "@mosaik/primitives";
import type { ConsumeOptions, ConsumerFrom, Streams } from "@mosaik/streams";
import type { ServiceContext } from "@mosaik/transport";
import type { StreamViewDefinition } from "./define-view.ts";
import { Entries } from "./entries.ts";
import { View } from "./view.ts";

/** Options of {@link Views.fold}. Only a view of a live stream takes `peers`. */
export interface FoldOptions extends Pick<ConsumeOptions, "peers"> {
  /** Closes the view when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** What one consumer has folded. */
interface Pass<Value> {
  readonly consumer: ConsumerFrom<unknown, "initial-state">;
  readonly entries: Entries<Value>;
  /** The producers whose initial state it has folded. */
  readonly withState: Set<PeerId>;
  missed: number;
}

/**
 * A view of a live stream.
 *
 * A producer's state stands for all that it has sent, and `reduce` cannot take items out again. So once such a producer
 * is gone, a new pass folds what the producers offer then, and replaces the entries when it has caught up. That also
 * covers a producer that comes back with another identity.
 */
export class StreamView<Value> extends View<Value> {
  /** Nothing tells a consumer of the producers that have ended before it began, or that it cannot reach. */
  override readonly partial = true;
  readonly #context: ServiceContext;
  readonly #consume: () => Pass<Value>["consumer"];
  readonly #definition: StreamViewDefinition<unknown, Value>;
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
    this.#consume = () => streams.consume(definition.from, { ...options, start: "initial-state" });
    this.#shown = this.#startPass();
    this.replace(this.#shown.entries);
  }

  /** The number of items that the producers no longer had, that this node could not read, or on which its functions threw. */
  override get missed(): number {
    return this.#shown.missed;
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), this.#shown.consumer.close(), this.#next?.consumer.close()]);
  }

  #startPass(): Pass<Value> {
    const pass: Pass<Value> = {
      consumer: this.#consume(),
      entries: new Entries(this.#definition),
      withState: new Set(),
      missed: 0,
    };
    void this.#read(pass);
    pass.consumer.when.caughtUp().then(
      () => this.#show(pass),
      () => {}, // the consumer was closed first
    );
    return pass;
  }

  #show(pass: Pass<Value>): void {
    if (pass === this.#next) {
      void this.#shown.consumer.close();
      this.#shown = pass;
      this.#next = undefined;
      this.replace(pass.entries);
    }
    if (pass === this.#shown && this.#next === undefined) this.setReady(true);
  }

  /** Begins again, unless a later pass has begun already. */
  #outdate(pass: Pass<Value>): void {
    if (this.ended.aborted || pass !== (this.#next ?? this.#shown)) return;
    void this.#next?.consumer.close();
    this.#next = this.#startPass();
  }

  async #read(pass: Pass<Value>): Promise<void> {
    const { consumer, withState } = pass;
    /** The producers whose further items follow a state that this pass has left out. */
    const ignored = new Set<PeerId>();
    for await (const delivery of consumer.deliveries()) {
      if (this.ended.aborted || (pass !== this.#shown && pass !== this.#next)) return;
      const { producer } = delivery;
      if (ignored.has(producer)) continue;
      if (delivery.kind === "item") this.#foldItem(pass, delivery.item, producer);
      else if (delivery.kind === "gap") this.#countGap(pass, producer, delivery.count);
      else {
        if (withState.has(producer)) this.#outdate(pass);
        if (pass !== (this.#next ?? this.#shown)) ignored.add(producer);
        else this.#foldState(pass, delivery.items, producer);
      }
    }
  }

  #foldState(pass: Pass<Value>, items: readonly unknown[], producer: PeerId): void {
    pass.withState.add(producer);
    for (const item of items) this.#foldItem(pass, item, producer);
    const subscribed = pass.consumer.when.subscribed({ peers: ({ peer }) => peer === producer });
    subscribed.inverse().then(
      () => this.#outdate(pass),
      () => {}, // the consumer was closed first
    );
  }

  #countGap(pass: Pass<Value>, producer: PeerId, count: number | undefined): void {
    if (count !== undefined) pass.missed += count;
    else if (!pass.withState.has(producer))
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
