import {
  detached,
  inspectable,
  type LogFacts,
  type Logger,
  type LogLevel,
  type Meter,
} from "@mosaik/primitives";

/**
 * Wraps the logger of a program so that it is called outside the context of any request. Otherwise a logger that
 * adds the current request to each line would attribute the node's lines to whichever request set off the work.
 *
 * The fact `error` is often what a callback threw. It is made safe to examine, so that logging it cannot throw.
 */
export function detachedLogger(log: Logger): Logger {
  const at =
    (level: LogLevel) =>
    (...line: [message: string, facts?: LogFacts]) => {
      const [, facts] = line;
      const { error } = facts ?? {};
      if (error !== undefined) line[1] = { ...facts, error: inspectable(error) };
      detached(() => log[level](...line));
    };
  return {
    error: at("error"),
    warn: at("warn"),
    info: at("info"),
    debug: at("debug"),
    child: (name) => detachedLogger(log.child(name)),
  };
}

/** Wraps the meter of a program so that it records outside the context of any request. */
export function detachedMeter(meter: Meter): Meter {
  return {
    counter(...of) {
      const counter = meter.counter(...of);
      return { add: (by) => detached(() => counter.add(by)) };
    },
    gauge(...of) {
      const gauge = meter.gauge(...of);
      return { set: (value) => detached(() => gauge.set(value)) };
    },
    histogram(...of) {
      const histogram = meter.histogram(...of);
      return { observe: (value) => detached(() => histogram.observe(value)) };
    },
  };
}
