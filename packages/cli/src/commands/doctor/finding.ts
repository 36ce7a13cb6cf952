import type { Line } from "../../output/text.ts";

/** The result of a check. */
export interface Finding {
  readonly [name: string]: unknown;
  /** The name of the check, such as `clock` or `seed`. */
  readonly check: string;
  readonly level: "ok" | "warn" | "fail";
  /** The result in words. May contain text chosen by peers. */
  readonly text: string;
  /** Advice, if anything should be done. */
  readonly remedy?: string;
}

/** The result of a check without problems. */
export function passed(check: string, text: string): Finding {
  return { check, level: "ok", text };
}

/** The result of a check that found something that works but should be improved. */
export function warning(check: string, text: string, remedy: string): Finding {
  return { check, level: "warn", text, remedy };
}

/** The result of a check that found something broken. */
export function failed(check: string, text: string, remedy: string): Finding {
  return { check, level: "fail", text, remedy };
}

const styles = { ok: "green", warn: "yellow", fail: "red" } as const;

/** Formats findings for a person, with each remedy on a line of its own. */
export function findingLines(findings: readonly Finding[]): Line[] {
  const levelWidth = "fail  ".length;
  const checkWidth = Math.max(0, ...findings.map(({ check }) => `${check}  `.length));
  const margin = " ".repeat(levelWidth + checkWidth);
  return findings.flatMap(({ level, check, text, remedy }): Line[] => [
    [
      { text: level.padEnd(levelWidth), style: styles[level] },
      { text: check.padEnd(checkWidth) + text },
    ],
    ...(remedy === undefined ? [] : [[{ text: `${margin}→ ${remedy}` }]]),
  ]);
}
