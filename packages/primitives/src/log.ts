/** A log with one function for each level. */
export interface Logger {
  /** Logs a failure that is not reported in another way. */
  error(message: string, facts?: LogFacts): void;
  /** Logs a problem that mosaik recovers from. */
  warn(message: string, facts?: LogFacts): void;
  /** Logs a change of state. */
  info(message: string, facts?: LogFacts): void;
  /** Logs details for debugging. */
  debug(message: string, facts?: LogFacts): void;
  /** The log of a part: its name follows this one's and a colon. */
  child(name: string): Logger;
}

/** A log whose parts can be switched on and off while it runs. */
export interface SwitchableLogger extends Logger {
  /**
   * The names that are on, separated by commas: `*` matches any text, and `-` before a name excludes
   * it. Assign to it to change them.
   */
  namespaces: string;
}

/** Facts of a log line, by name. They must not contain secrets. */
export type LogFacts = Readonly<Record<string, unknown>>;

/** The levels of a log, the most severe first. */
export type LogLevel = "error" | "warn" | "info" | "debug";

/**
 * Creates a log that passes every line to a function. Use it for a logging library other than pino and winston, which a
 * node takes as they are. `name` says which part logs, such as `mosaik:discovery`, and `facts.error` is the error of a
 * line, with its stack and cause.
 *
 * @example
 * ```ts
 * import { createLogger } from "@mosaik/primitives";
 *
 * const log = createLogger((level, name, message, facts) => {
 *   if (level === "error" || level === "warn") console[level](name, message, facts);
 * });
 * log.child("discovery").warn("a seed does not answer", { address: "db-1:4180" });
 * ```
 */
export function createLogger(
  write: (level: LogLevel, name: string, message: string, facts: LogFacts) => void,
  name = "mosaik",
): Logger {
  const at =
    (level: LogLevel) =>
    // The result is passed on, so that a node can handle the rejection of an asynchronous `write`.
    (message: string, facts: LogFacts = {}): void =>
      write(level, name, message, facts);
  return {
    error: at("error"),
    warn: at("warn"),
    info: at("info"),
    debug: at("debug"),
    child: (part) => createLogger(write, `${name}:${part}`),
  };
}

/** A log that discards everything. */
export const silentLogger: Logger = {
  error: () => {},
  warn: () => {},
  info: () => {},
  debug: () => {},
  child: () => silentLogger,
};
