import { CommanderError } from "@commander-js/extra-typings";
import { type ErrorCode, type ErrorDetail, isMosaikError } from "@mosaik/primitives";
import { quoteForShell, sanitizeJson, sanitizeText } from "@mosaik/primitives/internal";
import type { PrintFlags } from "./config/options.ts";
import type { Environment } from "./environment.ts";
import { hintFor } from "./error-pages.ts";
import { CliError, Exit, exitCodes, Interrupted, messageOf } from "./errors.ts";
import { completeAdvice } from "./output/advice.ts";
import { wrapFor } from "./output/wrap.ts";

const exitCodeByCode: Readonly<Partial<Record<ErrorCode, number>>> = {
  USAGE: exitCodes.usage,
  INVALID_CONFIG: exitCodes.usage,
  NOT_FOUND: exitCodes.notFound,
  UNAVAILABLE: exitCodes.unreachable,
  OVERLOADED: exitCodes.unreachable,
  NO_QUORUM: exitCodes.noQuorum,
  LEASE_LOST: exitCodes.noQuorum,
  NOT_ALLOWED: exitCodes.refused,
  WRONG_NETWORK: exitCodes.refused,
  VERIFICATION_FAILED: exitCodes.refused,
  INCOMPATIBLE: exitCodes.refused,
  UNSUPPORTED: exitCodes.refused,
  UNHEALTHY: exitCodes.unhealthy,
  TIMEOUT: exitCodes.timedOut,
};

/** The error details whose exit code differs from the usual exit code of their error code. */
const exitCodeByDetail: Readonly<Partial<Record<ErrorDetail, number>>> = {
  settings: exitCodes.failed, // 124 is kept for --timeout
  runtime: exitCodes.failed, // no peer has refused anything
  section: exitCodes.failed,
};

/** The exit code for an error that ended a command. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof Exit || error instanceof Interrupted) return error.exitCode;
  if (error instanceof CommanderError) return exitCodes.usage;
  if (isMosaikError(error)) {
    const { code, detail } = error;
    return (detail && exitCodeByDetail[detail]) ?? exitCodeByCode[code] ?? exitCodes.failed;
  }
  if (error instanceof RangeError) return exitCodes.usage;
  return exitCodes.failed;
}

/** Prints an error on stderr: the code, the message, a hint and where to read more. */
export function reportError(
  environment: Environment,
  error: unknown,
  invocation: Invocation,
): void {
  if (error instanceof Exit || error instanceof Interrupted) return;
  const { code, detail, message, hint: advice } = describe(error);
  const hint = completeAdvice(environment, advice);
  if (isJson(environment, invocation)) {
    const output = { v: 1, error: { code, message, detail, try: hint } };
    environment.stderr.write(`${sanitizeJson(JSON.stringify(output))}\n`);
    return;
  }
  const lines = [
    `error[${code}]: ${message}`,
    `try: ${hint}`,
    `docs: mosaik explain ${quoteForShell(code)}`,
  ];
  environment.stderr.write(`${wrapFor(environment.stderr, lines.map(sanitizeText).join("\n"))}\n`);
}

/** How the command was called. It has no `options` if they could not be parsed. */
interface Invocation {
  readonly args: readonly string[];
  readonly options: Pick<PrintFlags, "json" | "output"> | undefined;
}

/**
 * True if errors are printed as JSON. If the command never started, the arguments and the
 * environment decide.
 */
function isJson({ env }: Environment, { args, options }: Invocation): boolean {
  if (options?.json || /json$/.test(options?.output ?? "")) return true;
  if (options !== undefined) return false;
  const isRequested = args.some(
    (arg, at) => /^(-o|--output)$/.test(arg) && /json$/.test(args[at + 1] ?? ""),
  );
  const { MOSAIK_JSON = "", MOSAIK_OUTPUT = "" } = env;
  return (
    isRequested ||
    args.includes("--json") ||
    /^(1|true)$/.test(MOSAIK_JSON) ||
    /json$/.test(MOSAIK_OUTPUT)
  );
}

interface Described {
  readonly code: ErrorCode;
  readonly detail?: ErrorDetail | undefined;
  readonly message: string;
  readonly hint: string;
}

function describe(error: unknown): Described {
  if (error instanceof CommanderError) {
    const message =
      error.code === "commander.help"
        ? "missing command"
        : error.message.replace(/^error: /, "").replaceAll("\n", " ");
    return { code: "USAGE", message, hint: "run the command with --help" };
  }
  if (isMosaikError(error)) {
    const own = error instanceof CliError ? error.hint : undefined;
    return {
      code: error.code,
      detail: error.detail,
      message: error.message,
      hint: own ?? hintFor(error),
    };
  }
  if (error instanceof RangeError) {
    return { code: "USAGE", message: error.message, hint: "run the command with --help" };
  }
  return {
    code: "INTERNAL",
    message: messageOf(error),
    hint: hintFor({ code: "INTERNAL", detail: undefined }),
  };
}
