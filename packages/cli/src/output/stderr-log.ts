import { inspect } from "node:util";
import { createLogger, type LogFacts, type Logger } from "@mosaik/primitives";
import { redactFacts, sanitizeJson, sanitizeText } from "@mosaik/primitives/internal";

/** Log levels, the most severe first. */
export const logLevels: readonly string[] = ["error", "warn", "info", "debug"];

/** Creates a logger that writes messages of the given level and above to stderr. */
export function stderrLog(level: string): Logger {
  return logOf(level, (own, from, message, facts) => {
    const details = inspect(facts, { breakLength: Number.POSITIVE_INFINITY, depth: 4 });
    return sanitizeText(`${own} ${from}: ${message} ${details}`);
  });
}

/**
 * Like {@link stderrLog}, with one JSON object per line for log collectors. Secrets are removed.
 */
export function jsonLog(level: string): Logger {
  return logOf(level, (own, from, message, facts) => {
    const at = new Date().toISOString();
    const line = { at, level: own, name: from, message, facts: toJson(facts) };
    return sanitizeJson(JSON.stringify(line));
  });
}

type LineFormat = (level: string, name: string, message: string, facts: LogFacts) => string;

function logOf(level: string, lineOf: LineFormat): Logger {
  const rank = logLevels.indexOf(level);
  return createLogger((own, from, message, facts) => {
    if (logLevels.indexOf(own) <= rank)
      process.stderr.write(`${lineOf(own, from, message, redactFacts(facts))}\n`);
  }, "mosaik");
}

/** Converts facts for JSON: without secrets, errors as stack traces. */
function toJson(facts: LogFacts): unknown {
  const shown = Object.entries(facts).map(([name, fact]) => {
    return [name, fact instanceof Error ? inspect(fact, { depth: 4 }) : fact];
  });
  return redacted(Object.fromEntries(shown));
}

/** Names of fields that hold secrets. */
const secretName = /secret|password|token|ticket|(read|write|group|private)-?_?key/i;
const invite = /mosaik:[\w-]{16,}/g;

/**
 * A copy of a value without secrets: it hides fields whose names suggest a secret, the given
 * secrets anywhere in texts, and invites. Byte arrays become their length.
 */
export function redacted(value: unknown, secrets: readonly string[] = []): unknown {
  if (typeof value === "string") return withoutSecrets(value, secrets);
  if (value instanceof Uint8Array) return `${value.byteLength} bytes`;
  if (typeof value === "bigint") return String(value);
  if (value instanceof Date) return value.toJSON();
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((one) => redacted(one, secrets));
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [
      withoutSecrets(name, secrets),
      secretName.test(name) && typeof one === "string" ? "[secret]" : redacted(one, secrets),
    ]),
  );
}

function withoutSecrets(text: string, secrets: readonly string[]): string {
  const shown = text.replaceAll(invite, "[invite]");
  return secrets.reduce((left, secret) => left.replaceAll(secret, "[secret]"), shown);
}
