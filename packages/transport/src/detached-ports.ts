import {
  detached,
  inspectable,
  type LogFacts,
  type Logger,
  type LogLevel,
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
