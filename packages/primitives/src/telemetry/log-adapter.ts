import { isPromise } from "../async/cleanup.ts";
import { checkType, inspectable } from "../error.ts";
import { createLogger, type LogFacts, type Logger, type LogLevel } from "./log.ts";
import { redactError, redactFacts } from "./redact-error.ts";
import { summarizeValue } from "./summarize-value.ts";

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
/** The length of a fact in a line that is written a second time, in characters. */
const factLengthMax = 4_096;

/**
 * Turns the logger of a program into a {@link Logger}. The libraries name their methods alike, but take the message and
 * the fields in different orders, so they are told apart by their other members. The result redacts errors, and
 * never throws, whatever the logger does.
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
  if (!has("child")) return guardedLogger(consoleLogger(foreign));
  if ("transports" in destination) return guardedLogger(winstonLogger(foreign));
  if (has("fatal")) return guardedLogger(pinoLogger(foreign));
  const log = guardedLogger(destination as Logger); // it has all five methods
  if (!("namespaces" in destination)) return log;
  // A switchable logger must stay switchable.
  return Object.defineProperty(log, "namespaces", {
    enumerable: true,
    get: () => destination.namespaces,
    set: (namespaces) => {
      destination.namespaces = namespaces;
    },
  });
}

/**
 * Keeps the failures of a logger away from the code that logs. Most are caused by a fact, such as a frozen error that
 * pino wants to mark, so the line is written again with its facts as text. If that fails too, it goes to the console.
 */
function guardedLogger(log: Logger): Logger {
  const at =
    (level: LogLevel) =>
    (...line: [message: string, facts?: LogFacts]): void => {
      if (line[1] !== undefined) line[1] = redactFacts(line[1]);
      const [message, facts] = line;
      const writeAsText = (logFailure: unknown): void => {
        const entries = Object.entries({ ...facts, logFailure: redactError(logFailure) });
        const texts = Object.fromEntries(entries.map(([name, fact]) => [name, factAsText(fact)]));
        const writeToConsole = (): void => {
          if (level !== "debug") console.error("mosaik %s: %s", level, message, texts);
        };
        attempt(() => log[level](message, texts), writeToConsole);
      };
      attempt(() => log[level](...line), writeAsText);
    };
  return {
    error: at("error"),
    warn: at("warn"),
    info: at("info"),
    debug: at("debug"),
    child(name) {
      try {
        return guardedLogger(log.child(name));
      } catch (error) {
        at("warn")("the logger failed to create a child, so its parent is used", { name, error });
        return guardedLogger(log);
      }
    },
  };
}

/** Calls `write`, and `instead` if that throws or rejects. */
function attempt(write: () => unknown, instead: (failure: unknown) => void): void {
  const recover = (failure: unknown): void => {
    try {
      instead(failure);
    } catch {
      // Not even the console works, so there is nobody left to tell.
    }
  };
  try {
    const result = write();
    if (isPromise(result)) result.then(undefined, recover);
  } catch (failure) {
    recover(failure);
  }
}

function factAsText(fact: unknown): string {
  if (typeof fact === "string") return fact;
  try {
    return summarizeValue(plainError(inspectable(fact)), factLengthMax);
  } catch {
    return summarizeValue(String(inspectable(fact)), factLengthMax); // the getter of its code throws
  }
}

function consoleLogger(target: ForeignLogger): Logger {
  return createLogger((level, name, message, facts) => {
    // The console has no threshold, and would print every detail.
    if (level === "debug") return;
    // The message is not the format, because it may contain a % of a peer.
    const rest = Object.keys(facts).length === 0 ? [] : [facts];
    return target[level]("%s: %s", name, message, ...rest);
  });
}

function pinoLogger(target: ForeignLogger): Logger {
  return createLogger((level, module, message, { error, ...facts }) => {
    // pino serializes an error, with its stack and its causes, only under the name `err`.
    return target[level](
      { module, ...fieldsOf(facts), ...(error !== undefined && { err: error }) },
      message,
    );
  });
}

function winstonLogger(target: ForeignLogger): Logger {
  // With `warn(message, fields)`, winston would drop the fields if the message contained something like %s.
  return createLogger((level, module, message, facts) => {
    return target.log({ level, message, module, ...fieldsOf(facts) });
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
