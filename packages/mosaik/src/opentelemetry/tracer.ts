import {
  isMosaikError,
  type Span,
  type SpanDescription,
  type TraceContext,
  type Tracer,
} from "@mosaik/primitives";
import { inspectable, redactError, summarizeValue } from "@mosaik/primitives/internal";
import * as api from "@opentelemetry/api";
import { exceptionOf } from "./exception.ts";
import {
  decodeTraceContext,
  encodeTraceContext,
  isSampled,
  isTraceContext,
} from "./trace-context.ts";

const kinds: Readonly<Record<SpanDescription["kind"], api.SpanKind>> = {
  client: api.SpanKind.CLIENT,
  server: api.SpanKind.SERVER,
  producer: api.SpanKind.PRODUCER,
  consumer: api.SpanKind.CONSUMER,
  internal: api.SpanKind.INTERNAL,
};

/** The key under which a context holds the `cycle` of the resumed span that it belongs to. */
const cycleKey = api.createContextKey("mosaik cycle");

function inCycle(context: api.Context, { cycle }: SpanDescription): api.Context {
  return cycle === undefined ? context : context.setValue(cycleKey, cycle);
}

/**
 * Records spans with OpenTelemetry.
 *
 * The sampler is not asked again within a trace that was not sampled at its start. The default sampler would give the
 * same answer, and asking is the largest part of the cost of a span that records nothing.
 */
export class OpenTelemetryTracer implements Tracer {
  readonly #tracer: api.Tracer;

  constructor(tracer: api.Tracer) {
    this.#tracer = tracer;
  }

  get hasActiveSpan(): boolean {
    return api.trace.getActiveSpan() !== undefined;
  }

  start(description: SpanDescription): Span {
    const context = api.context.active();
    const parent = api.trace.getSpan(context);
    if (description.cycle !== undefined && context.getValue(cycleKey) === description.cycle) {
      // This comes before the test for sampling, so that the sampler decides anew for each generation.
      const links = parent && [{ context: parent.spanContext() }];
      return this.#startSpan(description, api.trace.deleteSpan(context), links);
    }
    if (parent !== undefined && isUnsampled(parent)) return new UnsampledSpan(context, parent);
    return this.#startSpan(description, context, undefined);
  }

  resume(
    description: SpanDescription,
    parent: TraceContext | undefined,
    others: readonly TraceContext[] = [],
  ): Span {
    if (parent === undefined || !isTraceContext(parent)) {
      return this.#startSpan(description, inCycle(api.ROOT_CONTEXT, description), undefined);
    }
    const context = new RemoteContext(parent);
    if (!isSampled(parent)) return new UnsampledRemoteSpan(context, inCycle(context, description));
    // The conventions for messaging ask for a link to the sender, even if that is also the parent.
    const links = description.kind === "server" ? undefined : linksTo(context, others);
    return this.#startSpan(description, inCycle(context, description), links);
  }

  #startSpan(
    { name, kind, attributes }: SpanDescription,
    context: api.Context,
    links: api.Link[] | undefined,
  ): Span {
    const options: api.SpanOptions = { kind: kinds[kind], attributes };
    if (links !== undefined) options.links = links;
    return new StartedSpan(context, this.#tracer.startSpan(name, options, context));
  }
}

/** Returns one link for each sender, which may have sent many of the items of a batch. */
function linksTo({ spanContext }: RemoteContext, others: readonly TraceContext[]): api.Link[] {
  if (others.length === 0) return [{ context: spanContext }];
  const senders = others
    .filter(isTraceContext)
    .map((other) => new RemoteContext(other).spanContext);
  const links = new Map([spanContext, ...senders].map((context) => [context.spanId, { context }]));
  return [...links.values()];
}

function isUnsampled(span: api.Span): boolean {
  const context = span.spanContext();
  return (
    (context.traceFlags & api.TraceFlags.SAMPLED) === 0 && !span.isRecording() && isValid(context)
  );
}

/** The API has one invalid context, which it gives to spans while there is no SDK or tracing is suppressed. */
function isValid({ traceId }: api.SpanContext): boolean {
  return traceId !== api.INVALID_TRACEID;
}

/** A span of the SDK, which may or may not be recording. */
class StartedSpan implements Span {
  readonly #parent: api.Context;
  readonly #span: api.Span;
  #encoded: TraceContext | undefined;

  constructor(parent: api.Context, span: api.Span) {
    this.#parent = parent;
    this.#span = span;
  }

  get context(): TraceContext | undefined {
    const context = this.#span.spanContext();
    if (isValid(context)) this.#encoded ??= encodeTraceContext(context);
    return this.#encoded;
  }

  get traceId(): string | undefined {
    const context = this.#span.spanContext();
    return isValid(context) ? context.traceId : undefined;
  }

  run<Value>(run: () => Value): Value {
    return api.context.with(api.trace.setSpan(this.#parent, this.#span), run);
  }

  set(name: string, value: string | number): void {
    this.#span.setAttribute(name, value);
  }

  fail(thrown: unknown, type?: string): void {
    if (!this.#span.isRecording()) return;
    const error = inspectable(thrown);
    this.#span.setAttribute("error.type", type ?? typeOf(error));
    if (error === undefined) return void this.#span.setStatus({ code: api.SpanStatusCode.ERROR });
    const exception =
      error instanceof Error ? exceptionOf(error) : summarizeValue(redactError(error), 1_024);
    const message = typeof exception === "string" ? exception : exception.message;
    this.#span.recordException(exception);
    this.#span.setStatus({ code: api.SpanStatusCode.ERROR, message });
  }

  end(): void {
    this.#span.end();
  }
}

function typeOf(error: unknown): string {
  if (isMosaikError(error)) return error.code;
  return error instanceof Error ? error.name : "_OTHER";
}

/** A span in an unsampled trace of this process. It records nothing, and passes on the context of its parent. */
class UnsampledSpan implements Span {
  readonly #context: api.Context;
  readonly #parent: api.SpanContext;

  constructor(context: api.Context, parent: api.Span) {
    this.#context = context;
    this.#parent = parent.spanContext();
  }

  get context(): TraceContext {
    return encodeTraceContext(this.#parent);
  }

  get traceId(): string {
    return this.#parent.traceId;
  }

  run<Value>(run: () => Value): Value {
    return api.context.with(this.#context, run);
  }

  set(): void {}
  fail(): void {}
  end(): void {}
}

/** A span in an unsampled trace of another node. It is still made active, so that nothing in it begins a new trace. */
class UnsampledRemoteSpan implements Span {
  readonly #remote: RemoteContext;
  readonly #context: api.Context;

  constructor(remote: RemoteContext, context: api.Context) {
    this.#remote = remote;
    this.#context = context;
  }

  get context(): TraceContext {
    return this.#remote.bytes;
  }

  get traceId(): string {
    return this.#remote.spanContext.traceId;
  }

  run<Value>(run: () => Value): Value {
    return api.context.with(this.#context, run);
  }

  set(): void {}
  fail(): void {}
  end(): void {}
}

/** A context that holds only a span of another node. It is decoded on first use, because many handlers never look. */
class RemoteContext implements api.Context {
  readonly bytes: TraceContext;
  #spanContext: api.SpanContext | undefined;
  #decoded: api.Context | undefined;

  constructor(bytes: TraceContext) {
    this.bytes = bytes;
  }

  get spanContext(): api.SpanContext {
    this.#spanContext ??= decodeTraceContext(this.bytes);
    return this.#spanContext;
  }

  getValue(key: symbol): unknown {
    return this.#context().getValue(key);
  }

  setValue(key: symbol, value: unknown): api.Context {
    return this.#context().setValue(key, value);
  }

  deleteValue(key: symbol): api.Context {
    return this.#context().deleteValue(key);
  }

  #context(): api.Context {
    this.#decoded ??= api.trace.setSpanContext(api.ROOT_CONTEXT, this.spanContext);
    return this.#decoded;
  }
}
