import type { ComponentLogger, Logger as LibLogger } from "@libp2p/interface";
import { enable, logger } from "@libp2p/logger";
import {
  isMosaikError,
  type LogFacts,
  type Logger,
  type SwitchableLogger,
} from "@mosaik/primitives";
import { sanitizeText } from "@mosaik/primitives/internal";

/**
 * The enabled names. As in libp2p, this is one setting for the whole process. Until someone chooses
 * names of mosaik, errors and warnings are written anyway.
 */
const switched = { namespaces: environmentNamespaces(), isChosen: false };
switched.isChosen = switched.namespaces.includes("mosaik");

/**
 * Returns the default logger of `createNode`, which writes to stderr, or to the console in a
 * browser. By default it writes only errors and warnings.
 *
 * Enable more with the `DEBUG` environment variable (`localStorage.debug` in a browser), or at
 * runtime through `namespaces`. The setting applies to the whole process. A component `p` logs
 * under the names `mosaik:p:error`, `mosaik:p:warn`, `mosaik:p` and `mosaik:p:trace`.
 *
 * @example
 * ```ts
 * import { libp2pLog } from "mosaik/advanced";
 *
 * function setVerbose(isVerbose: boolean) {
 *   libp2pLog().namespaces = isVerbose ? "mosaik:*,-mosaik:*:trace" : "mosaik:*:error,mosaik:*:warn";
 * }
 * ```
 */
export function libp2pLog(): SwitchableLogger {
  return {
    ...named("mosaik"),
    get namespaces() {
      return switched.namespaces;
    },
    set namespaces(namespaces) {
      checkNamespaces(namespaces);
      switched.namespaces = namespaces;
      switched.isChosen = true;
      enableHere(namespaces);
    },
  };
}

/**
 * The loggers of libp2p's components, created on first write. Each connection and each channel has
 * several loggers, and creating one takes 20 µs. weald 1.1.3, which libp2p 3.3 logs with, asks the
 * system whether stderr is a terminal for each new logger, even if logging is off.
 */
export const libp2pLoggers: ComponentLogger = { forComponent: lazyLogger };

function lazyLogger(name: string): LibLogger {
  let made: LibLogger | undefined;
  const real = (): LibLogger | undefined => {
    if (switched.namespaces === "") return undefined;
    made ??= logger(name);
    return made;
  };
  const write: LibLogger["error"] = (format, ...facts) => real()?.(format, ...facts);
  const parts = {
    error: (format: unknown, ...facts: unknown[]) => real()?.error(format, ...facts),
    trace: (format: unknown, ...facts: unknown[]) => real()?.trace(format, ...facts),
    newScope: (part: string) => lazyLogger(`${name}:${part}`),
    enabled: false,
  };
  return Object.defineProperty(Object.assign(write, parts), "enabled", {
    get: () => real()?.enabled === true,
  });
}

/** Enables names in this process only. `enable` of `@libp2p/logger` 6.2 also sets `DEBUG`, which child processes inherit. */
function enableHere(namespaces: string): void {
  const env = globalThis.process?.versions?.node ? process.env : {};
  const given = env["DEBUG"];
  enable(namespaces);
  if (given === undefined) delete env["DEBUG"];
  else env["DEBUG"] = given;
}

function named(name: string): Logger {
  return {
    error: writer(`${name}:error`, true, stackedLine),
    warn: writer(`${name}:warn`, true),
    info: writer(name),
    debug: writer(`${name}:trace`),
    child: (part) => named(`${name}:${part.replaceAll(/[^\w.-]/g, "_").slice(0, 64)}`),
  };
}

function writer(
  name: string,
  isProblem = false,
  format = logLine,
): (message: string, facts?: LogFacts) => void {
  let write: ReturnType<typeof logger> | undefined;
  return (message, facts) => {
    write ??= logger(name);
    if (write.enabled) write("%s", format(message, facts));
    else if (isProblem && !switched.isChosen) console.warn("%s %s", name, format(message, facts));
  };
}

/**
 * Checks the names, which become regular expressions. Only names with a few wildcards are allowed.
 */
function checkNamespaces(namespaces: string): void {
  const isFine = namespaces
    .split(",")
    .every((name) => /^-?[\w.:*-]{0,128}$/.test(name) && name.split("*").length <= 5);
  if (isFine && namespaces.length <= 512) return;
  throw new RangeError(
    "invalid namespaces: expected names with at most four stars, separated by commas",
  );
}

function environmentNamespaces(): string {
  const { process } = globalThis;
  if (process?.versions?.node) return process.env["DEBUG"] ?? ""; // its localStorage warns when touched
  try {
    return globalThis.localStorage?.getItem("debug") ?? "";
  } catch {
    return ""; // a page without access to its storage
  }
}

/** The maximum length of a fact and of a line, in characters. A fact has room for an error with its remedy and its cause. */
const factLengthMax = 1_024;
const lineLengthMax = 2_048;
/** How many causes of an error are shown, and how many stack frames of each. */
const causesMax = 3;
const framesMax = 10;

/**
 * Formats a message and its facts as one line: `a peer left peer=ab12… reason="too slow"`. Text of peers
 * is sanitised, and facts that look like secrets are hidden.
 */
export function logLine(message: string, facts: LogFacts = {}): string {
  const told = Object.entries(facts).map(
    ([name, fact]) => ` ${sanitizeText(name)}=${shown(name, fact)}`,
  );
  return shortened(sanitizeText(message) + told.join(""), lineLengthMax);
}

/** A line, followed by the stack frames of its error and of that error's causes. */
function stackedLine(message: string, facts: LogFacts = {}): string {
  const lines = [logLine(message, facts)];
  let error = facts["error"];
  for (let depth = 0; depth <= causesMax && error instanceof Error; depth++) {
    if (depth > 0) lines.push(`  caused by ${shown("cause", error.message)}`);
    const frames = String(error.stack).match(/^ +at .*$/gm) ?? [];
    lines.push(
      ...frames.slice(0, framesMax).map((frame) => sanitizeText(shortened(frame, factLengthMax))),
    );
    error = error.cause;
  }
  return lines.join("\n");
}

function shown(name: string, fact: unknown): string {
  if (/secret|password|token|ticket|key$/i.test(name)) return "(hidden)";
  const text = textOf(fact);
  const short = shortened(text, factLengthMax).replaceAll(/mosaik:[\w-]{16,}/g, "(an invite)");
  // Quoting comes first, because it would double the backslash of an escaped line break.
  return sanitizeText(short === "" || /[\s"=]/.test(short) ? JSON.stringify(short) : short);
}

function shortened(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1).toWellFormed()}…`;
}

function textOf(fact: unknown): string {
  if (typeof fact === "string") return fact;
  if (fact instanceof Error) return errorText(fact);
  if (fact instanceof Uint8Array) return `${fact.byteLength} bytes`;
  if (typeof fact !== "object" || fact === null) return String(fact);
  try {
    return JSON.stringify(fact) ?? typeof fact;
  } catch {
    return "(cannot be shown)"; // a circle, or a bigint
  }
}

function errorText(error: Error, depth = 0): string {
  const code = isMosaikError(error) ? `${error.code}: ` : "";
  const own = `${code}${error.message || error.name}`;
  if (!(error.cause instanceof Error) || depth === causesMax) return own;
  return `${own} <- ${errorText(error.cause, depth + 1)}`;
}
