import type { Span, SpanDescription, TraceContext, Tracer } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";

/**
 * A tracer whose contexts are the names of a span and its ancestors, such as `request > send orders`. A span is active
 * only until the first `await`.
 */
export class NamingTracer implements Tracer {
  active: string | undefined;
  readonly ended: string[] = [];

  get hasActiveSpan(): boolean {
    return this.active !== undefined;
  }

  start({ name }: SpanDescription): Span {
    return this.#span(this.active, name);
  }

  resume({ name }: SpanDescription, parent: TraceContext | undefined): Span {
    return this.#span(parent && decodeUtf8(parent), name);
  }

  within<Value>(path: string, run: () => Value): Value {
    const before = this.active;
    this.active = path;
    try {
      return run();
    } finally {
      this.active = before;
    }
  }

  #span(parent: string | undefined, name: string): Span {
    const path = parent === undefined ? name : `${parent} > ${name}`;
    return {
      context: encodeUtf8(path),
      traceId: undefined,
      run: (run) => this.within(path, run),
      set: () => {},
      fail: () => {},
      end: () => void this.ended.push(path),
    };
  }
}
