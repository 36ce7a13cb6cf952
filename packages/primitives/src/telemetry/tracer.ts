import { isPromise } from "../async/cleanup.ts";

/**
 * What travels with a call, a job or an item so that the next node can continue its trace. Only a {@link Tracer} reads
 * these bytes; services pass them on or store them. They are at most 537 bytes long.
 */
export type TraceContext = Uint8Array;

/** The size of the largest trace context, in bytes: 25 for the ids and flags, and 512 for the W3C `tracestate`. */
export const traceBytesMax = 25 + 512;

/** The part of a span that is the same for all operations of one kind. Create it once, not for each span. */
export interface SpanDescription {
  /** It must not contain ids or values, because tracing systems group spans by their names. */
  readonly name: string;
  readonly kind: "client" | "server" | "producer" | "consumer" | "internal";
  /** Attributes by their names in the semantic conventions of OpenTelemetry. Samplers see these. */
  readonly attributes: Readonly<Record<string, string>>;
  /**
   * Names work that can cause more of itself without end, such as the jobs of one queue. A span that is started within
   * a resumed span of the same cycle begins a new trace, which links to the old one.
   */
  readonly cycle?: string;
}

/** One operation in a trace. Apart from `run`, its methods never throw. */
export interface Span {
  /** The context to send with the work that this span causes elsewhere, or `undefined` if there is nothing to send. */
  readonly context: TraceContext | undefined;
  /** The id of the trace in hexadecimal digits, for log lines, or `undefined` if the span belongs to none. */
  readonly traceId: string | undefined;
  /** Calls a function, and makes this the active span in it and in all that it awaits. */
  run<Value>(run: () => Value): Value;
  /** Sets an attribute. */
  set(name: string, value: string | number): void;
  /**
   * Marks the operation as failed.
   *
   * @param error - what was thrown, or `undefined` if nothing was.
   * @param type - the class of the failure. Default: the code or the name of the error.
   */
  fail(error: unknown, type?: string): void;
  /** Ends the span. Call it exactly once. */
  end(): void;
}

/** The port through which services record spans. A node without telemetry has none. Its methods never throw. */
export interface Tracer {
  /** True if the code that is running belongs to a trace. */
  readonly hasActiveSpan: boolean;
  /**
   * Starts a child of the active span, or a new trace if there is none. Call it only in a method that the application
   * has called: anywhere else the active span may be that of another request.
   */
  start(description: SpanDescription): Span;
  /**
   * Starts a child of the span that has sent a context, whichever span is active. It starts a new trace if the context
   * is missing or malformed.
   *
   * @param others - the contexts of the other items of a batch, to which the span links.
   */
  resume(
    description: SpanDescription,
    parent: TraceContext | undefined,
    others?: readonly TraceContext[],
  ): Span;
}

/**
 * Calls a function in a span, and ends the span when the function has returned or its promise has settled. An error
 * is recorded and passed on. Without a span it only calls the function.
 */
export function inSpan<Value>(span: Span | undefined, run: () => Value): Value {
  if (span === undefined) return run();
  const end = <Result>(result: Result): Result => {
    span.end();
    return result;
  };
  const fail = (error: unknown): never => {
    span.fail(error);
    span.end();
    throw error;
  };
  try {
    return span.run(() => {
      const result = run();
      // A new promise, so that a rejection that the caller ignores is still reported as unhandled.
      return isPromise(result) ? (Promise.resolve(result).then(end, fail) as Value) : end(result);
    });
  } catch (error) {
    return fail(error);
  }
}

/**
 * Describes a span of a queue, a stream or anything else that carries messages, by the semantic conventions for
 * messaging.
 *
 * @param type - `create` is for a message that is sent later, together with others.
 * @param names - `operation` is the method that the application knows. Default: the type.
 */
export function messagingSpan(
  type: "create" | "send" | "receive" | "process",
  names: { readonly destination: string; readonly operation?: string; readonly group?: string },
): SpanDescription {
  const { destination, operation = type, group } = names;
  return {
    name: `${operation} ${destination}`,
    kind: type === "process" ? "consumer" : type === "receive" ? "client" : "producer",
    attributes: {
      "messaging.system.name": "mosaik",
      "messaging.operation.type": type,
      "messaging.operation.name": operation,
      "messaging.destination.name": destination,
      ...(group !== undefined && { "messaging.consumer.group.name": group }),
    },
  };
}
