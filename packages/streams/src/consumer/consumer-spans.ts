import type { Span, SpanDescription, TraceContext, Tracer } from "@mosaik/primitives";
import { messagingSpan } from "@mosaik/primitives/internal";

/** The spans of a consumer whose application takes the items itself. */
export class ConsumerSpans {
  readonly #tracer: Tracer;
  readonly #receive: SpanDescription;
  readonly #process: SpanDescription;
  readonly #contexts = new WeakMap<object, TraceContext>();

  constructor(tracer: Tracer, destination: string) {
    this.#tracer = tracer;
    this.#receive = messagingSpan("receive", { destination });
    this.#process = messagingSpan("process", { destination });
  }

  /** Adds the moment at which the application took an item to the item's trace. */
  received(trace: TraceContext | undefined): void {
    if (trace !== undefined) this.#tracer.resume(this.#receive, trace).end();
  }

  /** Keeps the trace context of a delivery for {@link startProcessing}. */
  remember(delivery: object, trace: TraceContext | undefined): void {
    if (trace !== undefined) this.#contexts.set(delivery, trace);
  }

  /** Starts the span in which the application processes a delivery. */
  startProcessing(delivery: object): Span {
    return this.#tracer.resume(this.#process, this.#contexts.get(delivery));
  }
}
