import { sanitizeText } from "@mosaik/primitives/internal";
import stringWidth from "string-width";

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

/** Splits a text into the parts that a terminal draws as one, and that must not be cut. */
const letters = new Intl.Segmenter();

/** The width of a text in terminal columns. */
export function widthOf(text: string): number {
  return stringWidth(text);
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
  for (const { segment } of letters.segment(text)) {
    width += widthOf(segment);
    if (width >= columns) break;
    kept += segment;
  }
  return `${kept}…`;
}
