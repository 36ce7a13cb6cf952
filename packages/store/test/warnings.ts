import { createLogger, type Logger } from "@mosaik/primitives";

/** A logger, and the messages of the warnings that it gets. */
export function collectWarnings(): { readonly log: Logger; readonly warnings: string[] } {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "warn" && warnings.push(text)));
  return { log, warnings };
}
