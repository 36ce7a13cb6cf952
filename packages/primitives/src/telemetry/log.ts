/** A logger with one method per level. Create it with {@link createLogger}. */
export interface Logger {
  /** Logs a failure that is not reported in another way. */
  error(message: string, facts?: LogFacts): void;
  /** Logs a problem that mosaik recovers from. */
  warn(message: string, facts?: LogFacts): void;
  /** Logs a change of state. */
  info(message: string, facts?: LogFacts): void;
  /** Logs details for debugging. */
  debug(message: string, facts?: LogFacts): void;
  /** Returns a logger for a component. Its name is this logger's name, a colon and `name`. */
  child(name: string): Logger;
}

/** A logger whose components can be switched on and off at runtime. */
export interface SwitchableLogger extends Logger {
  /**
   * The names of the enabled components, separated by commas. `*` matches any text, and a leading
   * `-` excludes a name. Assign a new value to change them.
   */
  namespaces: string;
}

/** The structured fields of a log line. They must not contain secrets. */
export type LogFacts = Readonly<Record<string, unknown>>;

/** The log levels, from the most to the least severe. */
export type LogLevel = "error" | "warn" | "info" | "debug";

/**
 * Creates a logger that passes every line to your function. Use it to connect a logging library.
 * You do not need it for `console`, pino or winston, which the `log` option accepts directly.
 *
 * @param write - Called for each line. `name` is the component, such as `mosaik:discovery`. If the
 * line is about an error, `facts.error` holds that error with its class, stack and cause. A node
 * omits the text inside the error's object fields, because that may be a credential.
 * @param name - The prefix of all component names. Default: `"mosaik"`.
 * @example
 * ```ts
 * const log = createLogger((level, name, message, facts) => {
 *   if (level === "error" || level === "warn") console[level](name, message, facts);
 * });
 * const node = await createNode({ network: "shop", listen: ["127.0.0.1:0"], log });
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

/** A logger that discards everything. Pass it as the `log` option to silence a node. */
export const silentLogger: Logger = {
  error: () => {},
  warn: () => {},
  info: () => {},
  debug: () => {},
  child: () => silentLogger,
};
