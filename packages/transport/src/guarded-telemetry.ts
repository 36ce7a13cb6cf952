import type { Logger, Meter, Span, Tracer } from "@mosaik/primitives";
import { isPromise } from "@mosaik/primitives/internal";
import type { Telemetry } from "./telemetry.ts";

/** Calls code of the application, and returns `undefined` if that throws or rejects. */
type Guard = <Value>(operation: string, run: () => Value) => Value | undefined;

/**
 * Wraps the telemetry of an application so that its failures cost only spans and measurements. The first failure of
 * each operation is logged; a broken tracer would otherwise add a line to every call.
 */
export function guardedTelemetry(telemetry: Telemetry, log: Logger): Telemetry {
  const reported = new Set<string>();
  const report = (operation: string, error: unknown): undefined => {
    if (reported.has(operation)) return;
    reported.add(operation);
    log.error("the telemetry failed, so spans or metrics are missing", { operation, error });
  };
  const guard: Guard = (operation, run) => {
    try {
      const result = run();
      if (!isPromise(result)) return result;
      result.then(undefined, (error) => report(operation, error));
      return undefined;
    } catch (error) {
      return report(operation, error);
    }
  };
  const { tracer, meter } = telemetry;
  return {
    tracer: tracer && guardedTracer(tracer, guard),
    meter: meter && guardedMeter(meter, guard),
    close: () => guard("close", () => telemetry.close?.()),
  };
}

function guardedMeter(meter: Meter, guard: Guard): Meter {
  return {
    counter(...of) {
      const counter = guard("meter.counter", () => meter.counter(...of));
      return { add: (by) => guard("counter.add", () => counter?.add(by)) };
    },
    gauge(...of) {
      const gauge = guard("meter.gauge", () => meter.gauge(...of));
      return { set: (value) => guard("gauge.set", () => gauge?.set(value)) };
    },
    histogram(...of) {
      const histogram = guard("meter.histogram", () => meter.histogram(...of));
      return { observe: (value) => guard("histogram.observe", () => histogram?.observe(value)) };
    },
    remove: (...of) => guard("meter.remove", () => meter.remove?.(...of)),
  };
}

function guardedTracer(tracer: Tracer, guard: Guard): Tracer {
  return {
    get hasActiveSpan() {
      return guard("tracer.hasActiveSpan", () => tracer.hasActiveSpan) ?? false;
    },
    start(description) {
      const span = guard("tracer.start", () => tracer.start(description));
      return new GuardedSpan(span, guard);
    },
    resume(description, parent, others) {
      const span = guard("tracer.resume", () => tracer.resume(description, parent, others));
      return new GuardedSpan(span, guard);
    },
  };
}

class GuardedSpan implements Span {
  /** It is missing if the tracer has failed to start it. */
  readonly #span: Span | undefined;
  readonly #guard: Guard;

  constructor(span: Span | undefined, guard: Guard) {
    this.#span = span;
    this.#guard = guard;
  }

  get context(): Span["context"] {
    return this.#guard("span.context", () => this.#span?.context);
  }

  get traceId(): string | undefined {
    return this.#guard("span.traceId", () => this.#span?.traceId);
  }

  /**
   * The function runs exactly once, and its outcome bypasses the span, so that it is not mistaken
   * for a failure of the span.
   */
  run<Value>(run: () => Value): Value {
    let outcome: { value: Value } | { error: unknown } | undefined;
    const runOnce = (): NonNullable<typeof outcome> => {
      try {
        outcome ??= { value: run() };
      } catch (error) {
        outcome = { error };
      }
      return outcome;
    };
    this.#guard("span.run", () => this.#span?.run(runOnce));
    const result = runOnce();
    if ("error" in result) throw result.error;
    return result.value;
  }

  set(name: string, value: string | number): void {
    this.#guard("span.set", () => this.#span?.set(name, value));
  }

  fail(error: unknown, type?: string): void {
    this.#guard("span.fail", () => this.#span?.fail(error, type));
  }

  end(): void {
    this.#guard("span.end", () => this.#span?.end());
  }
}
