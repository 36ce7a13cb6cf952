import { sanitizeText } from "@mosaik/primitives/internal";

/** A part of a line with one style. */
export interface TextSpan {
  readonly text: string;
  readonly style?: Style;
  /** Keeps a name or a value with spaces on one line. */
  readonly isWhole?: boolean;
}

/** A line of the screen. */
export type Line = readonly TextSpan[];

/** Text styles. Colours are from the terminal's palette. */
export type Style = "bold" | "dim" | "red" | "green" | "yellow" | "cyan" | "selected";

const codes: Readonly<Record<Style, number>> = {
  bold: 1,
  dim: 2,
  red: 31,
  green: 32,
  yellow: 33,
  cyan: 36,
  selected: 7,
};

const wide =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]|\p{Emoji_Presentation}/u;
const zeroWidth = /\p{Mn}|\p{Me}|\p{Join_C}/u;
/** A flag, a keycap, an emoji with its skin tone and all that is joined to it, or else one code point. */
const letters =
  /\p{RI}{2}|[\d#*]\ufe0f\u20e3|\p{ExtPict}(?:\ufe0f|\p{EMod}|\u200d\p{ExtPict})*|./gsu;

/** The width of a text in terminal columns. */
export function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  let width = 0;
  for (const letter of lettersOf(text)) width += widthOfLetter(letter);
  return width;
}

/**
 * Fits a text into a number of columns, by cutting it with an ellipsis or padding it with spaces.
 */
export function cell(text: string, columns: number, align: "left" | "right" = "left"): string {
  const clean = cut(sanitizeText(text), columns);
  const fill = " ".repeat(Math.max(0, columns - widthOf(clean)));
  return align === "left" ? clean + fill : fill + clean;
}

/** Formats a line for a terminal. It is cut at `columns`, which only a screen of a fixed size needs. */
export function paint(line: Line, columns: number, color: boolean): string {
  let left = columns;
  let painted = "";
  for (const { text, style } of line) {
    const clean = sanitizeText(text);
    const shown = cut(clean, left);
    left -= widthOf(shown);
    const plain = style === undefined || !color || shown === "";
    painted += plain ? shown : `\u001b[${codes[style]}m${shown}\u001b[0m`;
    if (left <= 0) break;
  }
  return painted;
}

/** The first line of a text, or an empty string if there is no text. */
export function firstLineOf(text: string | undefined): string {
  return text?.split("\n", 1)[0] ?? "";
}

/** Shortens a text that is wider than `columns`, and ends it with an ellipsis. */
export function cut(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  if (columns <= 0) return "";
  let kept = "";
  let width = 0;
  for (const letter of lettersOf(text)) {
    width += widthOfLetter(letter);
    if (width >= columns) break;
    kept += letter;
  }
  return `${kept}…`;
}

/** The parts of a text that a terminal draws as one, and that must not be cut. */
function lettersOf(text: string): Iterable<string> {
  const hasSequences = /\u200d|\ufe0f|\p{EMod}|\p{RI}/u.test(text);
  return hasSequences ? (text.match(letters) ?? []) : text;
}

function widthOfLetter(letter: string): number {
  // Only an emoji has several code points.
  if (letter.length > 2 || (letter.length === 2 && letter.endsWith("\ufe0f"))) return 2;
  if (letter <= "~") return 1;
  return wide.test(letter) ? 2 : zeroWidth.test(letter) ? 0 : 1;
}
