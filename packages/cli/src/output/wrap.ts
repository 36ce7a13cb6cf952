import { sanitizeText } from "@mosaik/primitives/internal";
import { type Line, type TextSpan, widthOf } from "./text.ts";

/** The words that make a command out of "mosaik", which also occurs in ordinary sentences. */
export const commandNames: readonly string[] = [
  "init",
  "node",
  "relay",
  "gateway",
  "keygen",
  "id",
  "tickets",
  "peers",
  "streams",
  "topics",
  "functions",
  "groups",
  "data",
  "collections",
  "queues",
  "event-logs",
  "outbox",
  "lock",
  "status",
  "top",
  "events",
  "doctor",
  "inspect",
  "debug",
  "metrics",
  "context",
  "config",
  "completion",
  "explain",
  "version",
  "names",
];

/** The pattern of a command without quotes around it, which reaches to the end of its clause. */
export const bareCommand: string = String.raw`\bmosaik (?:${commandNames.join("|")})\b(?:'[^']*'|"[^"]*"|\\.|[^\s,;.)\x60]|(?<= )\.|[,;.](?=\S)| (?=\S))*`;
const command = ["`mosaik [^`]*`", "'mosaik [^']*'", bareCommand].join("|");
/** A name in quotes may contain spaces. */
const quoted = String.raw`(?<!\w)'[^' ][^']{0,62}'(?!\w)|(?<!\w)"[^" ][^"]{0,62}"(?!\w)`;
/** A quantity stays with its unit. */
const quantity = String.raw`\d (?:ms|min|[smhd]|[kKMGT]?i?B)\b`;
const unbreakable = new RegExp(`${command}|${quoted}|${quantity}`, "g");
/** What stands before the text of a list item or a hint. */
const marker = /^ *(?:(?:[-*•→▌]|\d+\.|try:|hint:|docs:|warning:) )?/;

/** A part of a line that is never broken, as offsets in its text. */
interface Word {
  readonly start: number;
  readonly end: number;
}

/**
 * Breaks a line between words, so that its parts fit into `columns`. Commands and spans with `isWhole` count as one
 * word, and a word that is longer than a line stands alone on one.
 *
 * Further lines start below the text of a list item, or after labels that end with two spaces.
 */
export function wrapLine(line: Line, columns: number): Line[] {
  if (!Number.isFinite(columns)) return [line];
  const spans = line.map((span) => ({ ...span, text: sanitizeText(span.text) }));
  const text = spans.map((span) => span.text).join("");
  if (widthOf(text) <= columns) return [spans];

  const indent = indentOf(text, columns);
  const parts: { readonly margin: number; readonly start: number; end: number }[] = [];
  let used = 0;
  for (const { start, end } of wordsOf(spans, text)) {
    const last = parts.at(-1);
    const added = widthOf(text.slice(last?.end ?? 0, end));
    if (used + added <= columns) {
      if (last === undefined) parts.push({ margin: 0, start: 0, end });
      else last.end = end;
      used += added;
      continue;
    }
    const width = widthOf(text.slice(start, end));
    // A long word gives up as much of the indent as it must.
    const margin = Math.max(0, Math.min(indent, columns - width));
    parts.push({ margin, start, end });
    used = margin + width;
  }
  if (parts.length === 0) return [[]];
  return parts.map(({ margin, start, end }) => [
    ...(margin > 0 ? [{ text: " ".repeat(margin) }] : []),
    ...slice(spans, start, end),
  ]);
}

/** Like {@link wrapLine}, for a text without styles. */
export function wrapText(text: string, columns: number): string[] {
  return wrapLine([{ text: sanitizeText(text) }], columns).map((line) =>
    line.map((span) => span.text).join(""),
  );
}

/** Sanitises a text of one or more lines, and wraps it if `output` is a terminal. */
export function wrapFor(output: { readonly columns?: number | undefined }, text: string): string {
  const columns = output.columns || Number.POSITIVE_INFINITY;
  return text
    .split("\n")
    .flatMap((line) => wrapText(line, columns))
    .join("\n");
}

/** The fewest columns into which a sanitised text can be wrapped. */
export function longestWordOf(text: string): number {
  return wordsOf([], text).reduce(
    (most, { start, end }) => Math.max(most, widthOf(text.slice(start, end))),
    0,
  );
}

function wordsOf(spans: Line, text: string): Word[] {
  const glue = (part: string): string => part.replaceAll(" ", "_");
  const shielded = spans.map((span) => (span.isWhole ? "_".repeat(span.text.length) : span.text));
  const glued = (spans.length > 0 ? shielded.join("") : text).replace(unbreakable, glue);
  return Array.from(glued.matchAll(/[^ ]+/g), ({ 0: word, index }) => ({
    start: index,
    end: index + word.length,
  }));
}

/** The column in which the further lines of a text start. It leaves them at least half of the width. */
function indentOf(text: string, columns: number): number {
  const start = text.slice(0, Math.floor(columns / 2) + 1);
  const [labels = ""] = /^.* {2}(?=\S)/.exec(start) ?? [];
  const [item = ""] = marker.exec(start.slice(labels.length)) ?? [];
  return Math.min(widthOf(labels + item), Math.floor(columns / 2));
}

/** The spans between two offsets in the text of a line. */
function slice(spans: Line, start: number, end: number): TextSpan[] {
  let offset = 0;
  return spans.flatMap((span) => {
    const text = span.text.slice(Math.max(0, start - offset), Math.max(0, end - offset));
    offset += span.text.length;
    return text === "" ? [] : [{ ...span, text }];
  });
}
