import { type LogFacts, type Logger, silentLogger } from "@mosaik/primitives";

interface LogLine {
  readonly level: "warn" | "error";
  readonly message: string;
  readonly facts: LogFacts | undefined;
}

/** A logger that collects the warnings and errors whose messages begin with a text. */
export function warningsAndErrors(start = ""): {
  readonly log: Logger;
  readonly lines: readonly LogLine[];
} {
  const lines: LogLine[] = [];
  const at = (level: LogLine["level"]) => (message: string, facts?: LogFacts) => {
    if (message.startsWith(start)) lines.push({ level, message, facts });
  };
  const log: Logger = { ...silentLogger, warn: at("warn"), error: at("error"), child: () => log };
  return { log, lines };
}
