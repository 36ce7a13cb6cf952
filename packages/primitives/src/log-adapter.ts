import { checkType, inspectable } from "./error.ts";
import { createLogger, type LogFacts, type Logger, type LogLevel } from "./log.ts";

/**
 * What the `log` option of a node accepts: a logger of pino (such as `fastify.log`) or winston, `console`, or a
 * {@link Logger} of `createLogger()` for any other library.
 */
export type LogDestination =
  | Logger
  | { fatal(...line: never[]): unknown }
  | { log(...line: never[]): unknown };

type ForeignLogger = Readonly<Record<LogLevel | "log", (...line: unknown[]) => unknown>>;

const levels: readonly LogLevel[] = ["error", "warn", "info", "debug"];
/** Fields that the libraries write themselves. A fact with such a name would hide or repeat them. */
const reservedFields = /^(level|time|timestamp|pid|hostname|name|module|msg|message)$/;
/** How many errors of a chain of causes are written. Chains can be circular. */
const causesMax = 8;

/**
 * Turns the logger of a program into a {@link Logger}. The libraries name their methods alike, but take the message and
 * the fields in different orders, so they are told apart by their other members.
 *
 * @throws `TypeError` if the value lacks one of the methods `error`, `warn`, `info` and `debug`.
 */
export function adaptLogger(destination: LogDestination): Logger {
  const has = (method: string): boolean =>
    typeof Reflect.get(Object(destination), method) === "function";
  const expected =
    "console, a logger of pino or winston, or createLogger(write) for any other library";
  checkType("log", expected, destination, levels.every(has));
  const foreign = destination as ForeignLogger; // its methods were just checked
  if (!has("child")) return consoleLogger(foreign);
  if ("transports" in destination) return winstonLogger(foreign);
  if (has("fatal")) return pinoLogger(foreign);
  return destination as Logger; // it has all five methods
}

function consoleLogger(target: ForeignLogger): Logger {
  return createLogger((level, name, message, facts) => {
    // The console has no threshold, and would print every detail.
    if (level === "debug") return;
    // The message is not the format, because it may contain a % of a peer.
    const rest = Object.keys(facts).length === 0 ? [] : [facts];
    target[level]("%s: %s", name, message, ...rest);
  });
}

function pinoLogger(target: ForeignLogger): Logger {
  return createLogger((level, module, message, { error, ...facts }) => {
    // pino serializes an error, with its stack and its causes, only under the name `err`.
    target[level](
      { module, ...fieldsOf(facts), ...(error !== undefined && { err: error }) },
      message,
    );
  });
}

function winstonLogger(target: ForeignLogger): Logger {
  // With `warn(message, fields)`, winston would drop the fields if the message contained something like %s.
  return createLogger((level, module, message, facts) => {
    target.log({ level, message, module, ...fieldsOf(facts) });
  });
}

function fieldsOf(facts: LogFacts): LogFacts {
  const fields = Object.entries(facts).map(([name, fact]) => [
    reservedFields.test(name) ? `mosaik.${name}` : name,
    fact instanceof Error ? plainError(inspectable(fact)) : fact,
  ]);
  return Object.fromEntries(fields);
}

/** An error as plain data. As JSON, an `Error` itself has neither its message nor its stack nor its cause. */
function plainError(error: unknown, depth = 1): unknown {
  if (!(error instanceof Error)) return error;
  const { name, message, stack, cause } = error;
  return {
    name,
    message,
    ...("code" in error && { code: error.code }),
    stack,
    ...(cause !== undefined && depth < causesMax && { cause: plainError(cause, depth + 1) }),
  };
}
