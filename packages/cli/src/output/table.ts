import { sanitizeText } from "@mosaik/primitives/internal";
import { cut, type Line, type Style, type TextSpan, widthOf } from "./text.ts";
import { longestWordOf, wrapText } from "./wrap.ts";

/** A column of a table. */
export interface Column<Row> {
  readonly title: string;
  /** The text of a cell. */
  readonly of: (row: Row) => string;
  /** The full text, if the cell has a shortened one. */
  readonly full?: (row: Row) => string;
  /**
   * Lets a table that does not fit leave this column out. The room goes to the highest importance first, and among
   * equals to the leftmost column. A column whose cells are all empty or zero comes last, and no column takes the place
   * of a more important one. A column without an importance is essential.
   */
  readonly importance?: 1 | 2 | 3;
  /**
   * What the cells hold if it is neither a number nor a name, which are never broken or cut. `prose`, such as a reason,
   * wraps between words. A `preview` of a stored value may be cut, because another command prints the whole value.
   */
  readonly holds?: "prose" | "preview";
  readonly align?: "left" | "right";
  readonly style?: (row: Row) => Style | undefined;
}

/** A table that has been laid out. */
export interface Table {
  readonly lines: Line[];
  /** The titles of the columns that did not fit. */
  readonly leftOut: readonly string[];
  /** True if each row is a block. */
  readonly hasBlocks: boolean;
}

/** A column with its cells. */
interface Measured<Row> {
  readonly column: Column<Row>;
  readonly texts: readonly string[];
  /** The width at which no cell is wrapped or cut. */
  readonly widthMax: number;
  /** The width that the column has been given. It starts at the least that is readable. */
  width: number;
}

/** The space between two columns. */
export const gap = "  ";
/** Prose and previews are not made narrower than this. */
const readableMin = 20;
/** In a pipe, a cell that is wider than this shifts the rest of its own row, so that it does not pad all others. */
const paddedMax = 256;

/**
 * Lays out a table for a terminal that is `terminal` columns wide. If the table is too wide, prose wraps, previews are
 * cut, and columns with an importance are left out. If the essential ones do not fit, each row becomes a block.
 */
export function layOutTable<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  terminal: number,
): Table {
  const all = columns.map((column) => measure(rows, column, terminal));
  const kept = new Set(all.filter(({ column }) => column.importance === undefined));
  let room = terminal + gap.length;
  for (const { width } of kept) room -= width + gap.length;
  if (room < 0 && rows.length > 0)
    return { lines: blocksOf(rows, all, terminal), leftOut: [], hasBlocks: true };

  const optional = all.filter((one) => !kept.has(one));
  let rankMin = Number.NEGATIVE_INFINITY;
  for (const one of optional.toSorted((a, b) => rankOf(b) - rankOf(a))) {
    if (rankOf(one) < rankMin) break;
    if (one.width + gap.length > room) {
      // Lesser columns in its place would make the table look complete.
      rankMin = rankOf(one);
      continue;
    }
    kept.add(one);
    room -= one.width + gap.length;
  }
  const shown = all.filter((one) => kept.has(one));
  widen(shown, Math.max(0, room));
  const titles = shown.map(({ column }) => ({ text: column.title, style: "bold" }) as const);
  const leftOut = rows.length === 0 ? [] : all.filter((one) => !kept.has(one));
  return {
    lines: [lineOf(shown, titles), ...rows.flatMap((row, at) => rowLines(shown, row, at))],
    leftOut: leftOut.map(({ column }) => column.title),
    hasBlocks: false,
  };
}

/** The importance of a column, which is below that of all others if its cells are all empty or zero. */
function rankOf<Row>({ column, texts }: Measured<Row>): number {
  const importance = column.importance ?? 0;
  return texts.every((text) => /^(-|0( \S+)?)$/.test(text)) ? importance - 3 : importance;
}

/** The line below a table that names the columns that it lacks, if there are any. */
export function leftOutLines(titles: readonly string[], advice: string): Line[] {
  if (titles.length === 0) return [];
  return [[{ text: `Not shown: ${titles.join(", ")}. ${advice}`, style: "dim" }]];
}

function measure<Row>(rows: readonly Row[], column: Column<Row>, terminal: number): Measured<Row> {
  const texts = rows.map((row) => sanitizeText(column.of(row)) || "-");
  const widest = (of: (text: string) => number): number =>
    texts.reduce((most, text) => Math.max(most, of(text)), widthOf(column.title));
  if (!Number.isFinite(terminal)) {
    const width = widest((text) => (text.length > paddedMax ? 0 : widthOf(text)));
    return { column, texts, widthMax: Number.POSITIVE_INFINITY, width };
  }
  const widthMax = widest(widthOf);
  if (column.holds === undefined) return { column, texts, widthMax, width: widthMax };
  const unbroken = widest(column.holds === "prose" ? longestWordOf : () => 0);
  return { column, texts, widthMax, width: Math.min(widthMax, Math.max(readableMin, unbroken)) };
}

/** Shares the spare room among the columns that can use it. What a modest one leaves goes to the others. */
function widen<Row>(shown: readonly Measured<Row>[], spare: number): void {
  if (!Number.isFinite(spare)) return;
  const lackOf = ({ widthMax, width }: Measured<Row>): number => widthMax - width;
  let room = spare;
  for (const [at, one] of shown.toSorted((a, b) => lackOf(a) - lackOf(b)).entries()) {
    const share = Math.min(lackOf(one), Math.floor(room / (shown.length - at)));
    one.width += share;
    room -= share;
  }
}

/** The lines of a row, which has several if its prose wraps. */
function rowLines<Row>(shown: readonly Measured<Row>[], row: Row, at: number): Line[] {
  const cells = shown.map(({ column, texts, width, widthMax }) => {
    const text = texts[at] ?? "";
    const style = column.style?.(row);
    if (width === widthMax || !Number.isFinite(widthMax)) return [spanOf(text, style)];
    const parts = column.holds === "prose" ? wrapText(text, width) : [cut(text, width)];
    return parts.map((part) => spanOf(part, style));
  });
  const height = Math.max(1, ...cells.map((parts) => parts.length));
  return Array.from({ length: height }, (_, line) =>
    lineOf(
      shown,
      cells.map((parts) => parts[line]),
    ),
  );
}

/** Puts cells into their columns. Padding is written only before a text, so that none ends the line. */
function lineOf<Row>(
  shown: readonly Measured<Row>[],
  cells: readonly (TextSpan | undefined)[],
): Line {
  const line: TextSpan[] = [];
  let padding = 0;
  for (const [at, { column, width }] of shown.entries()) {
    const span = cells[at];
    const fill = Math.max(0, width - widthOf(span?.text ?? ""));
    if (column.align === "right") padding += fill;
    if (span !== undefined && span.text !== "") {
      line.push({ text: " ".repeat(padding) }, span);
      padding = 0;
    }
    padding += gap.length + (column.align === "right" ? 0 : fill);
  }
  return line;
}

/** Each row as a block, with a line for each column. Whoever prints the lines wraps them. */
function blocksOf<Row>(
  rows: readonly Row[],
  all: readonly Measured<Row>[],
  terminal: number,
): Line[] {
  const labelWidth = Math.max(...all.map(({ column }) => widthOf(column.title)));
  const room = Math.max(1, terminal - labelWidth - gap.length);
  return rows.flatMap((row, at) => [
    ...(at > 0 ? [[]] : []),
    ...all.map(({ column: { title, holds, style }, texts }): Line => {
      const text = texts[at] ?? "";
      const span = spanOf(holds === "preview" ? cut(text, room) : text, style?.(row));
      return [
        { text: title, style: "bold" },
        { text: " ".repeat(labelWidth - widthOf(title)) + gap },
        holds === "prose" ? span : { ...span, isWhole: true },
      ];
    }),
  ]);
}

function spanOf(text: string, style: Style | undefined): TextSpan {
  return style === undefined ? { text } : { text, style };
}
