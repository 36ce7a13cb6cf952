import {
  abortable,
  isBinary,
  sanitizeJson,
  sanitizeText,
  viewBytes,
} from "@mosaik/primitives/internal";
import type { formats, PrintFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { completeAdvice } from "./advice.ts";
import { type Column, gap, layOutTable, leftOutLines } from "./table.ts";
import { cell, type Line, paint, widthOf } from "./text.ts";
import { wrapFor, wrapLine } from "./wrap.ts";

export type { Column };

/** The first eight digits of an id with an ellipsis. */
export function shortenId(id: string): string {
  return `${id.slice(0, 8)}…`;
}

/** Formats a count for a table, which shows "-" if it is unknown. */
export function formatCount(count: number | undefined): string {
  return count === undefined ? "" : String(count);
}

/** Joined texts are written once they have this many characters, which is half of what a pipe holds. */
const joinedLengthMax = 32 * 1_024;

const howToSeeAll = "Widen the terminal, or add --json.";

/** The lines of a table, and a note on the columns that it leaves out. Commands use {@link Printer.table}. */
export function layOut<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  terminal: number,
): Line[] {
  const { lines, leftOut } = layOutTable(rows, columns, terminal);
  return [...lines, ...leftOutLines(leftOut, howToSeeAll)];
}

/** Lays out names and values, one pair per line. */
export function factLines(facts: readonly (readonly [name: string, value: string])[]): Line[] {
  const width = Math.max(0, ...facts.map(([name]) => widthOf(name)));
  return facts.map(([name, value]) => [
    { text: cell(name, width), style: "dim" },
    { text: `${gap}${value}` },
  ]);
}

/** Output formats. */
export type Format = (typeof formats)[number];

/** Data that is printed as a JSON object. The printer adds `v`, the version of the format. */
export type Facts = Readonly<Record<string, unknown>>;

/** True if the output is a terminal that shows colours, and the user has not turned them off. */
export function hasColor({ stdout, env }: Environment, { color }: PrintFlags): boolean {
  return stdout.isTTY === true && color && !env["NO_COLOR"] && env["TERM"] !== "dumb";
}

/**
 * Prints data as tables on a terminal and as JSON elsewhere. It sanitises all text, since peers
 * choose some of it.
 */
export class Printer {
  readonly format: Format;
  readonly #environment: Environment;
  readonly #color: boolean;
  /** Concurrent writers share this wait, because Node.js warns about more than ten listeners. */
  #draining: Promise<void> | undefined;
  /** The text that {@link joinWrites} holds back. It is `undefined` while each text is written at once. */
  #joined: string | undefined;

  /** @param piped - default format if the output is not a terminal. */
  constructor(environment: Environment, options: PrintFlags, piped: Format = "json") {
    this.#environment = environment;
    this.format =
      options.json === true
        ? "json"
        : (options.output ?? (environment.stdout.isTTY === true ? "table" : piped));
    this.#color = hasColor(environment, options);
  }

  /** The width of the terminal in columns. */
  get columns(): number {
    return this.#environment.stdout.columns || Number.POSITIVE_INFINITY;
  }

  /** Prints a list of items as a table or JSON. */
  list<Row extends Facts>(
    name: string,
    rows: readonly Row[],
    columns: readonly Column<Row>[],
  ): void {
    if (this.format === "json") this.#json({ v: 1, [name]: rows });
    else if (this.format === "ndjson") for (const row of rows) this.#json({ v: 1, ...row });
    else if (this.format === "value") for (const row of rows) this.#valueOf(row, columns);
    else this.lines(this.table(rows, columns));
  }

  /** Lays out a table that is a part of a larger output, for {@link one} or {@link lines}. */
  table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): Line[] {
    return layOut(rows, columns, this.columns);
  }

  /** Like {@link list}, for a list that may not fit into memory. A table repeats its titles for each page. */
  async pages<Row extends Facts>(
    name: string,
    pages: AsyncIterable<readonly Row[]>,
    columns: readonly Column<Row>[],
  ): Promise<void> {
    if (this.format === "table") return this.#tablePages(pages, columns);
    if (this.format !== "json") {
      for await (const rows of pages) {
        this.list(name, rows, columns);
        await this.drained();
      }
      return;
    }
    // The opening waits for the first rows, so that a listing that fails at once prints nothing.
    let opening: string | undefined = `{"v":1,${jsonOf(name)}:[`;
    for await (const rows of pages) {
      if (rows.length === 0) continue;
      this.#write((opening ?? ",") + sanitizeJson(rows.map(jsonOf).join(",")));
      opening = undefined;
      await this.drained();
    }
    this.#write(`${opening ?? ""}]}\n`);
  }

  /** Prints a single object. */
  one(facts: Facts, lines: () => readonly Line[], value?: string): void {
    if (this.format === "value" && value !== undefined) this.value(value);
    else if (this.format === "table" || this.format === "value") this.lines(lines());
    else this.#json({ v: 1, ...facts });
  }

  /** Prints a text for copying, which is never wrapped to the width of the terminal. */
  whole(facts: Facts, text: string): void {
    if (this.format === "table" || this.format === "value") this.value(text);
    else this.#json({ v: 1, ...facts });
  }

  /** Prints the next item of a continuous output. */
  item(facts: Facts, line: () => Line, value?: () => string): void {
    if (this.format === "value" && value !== undefined) this.value(value());
    else if (this.format === "table" || this.format === "value") this.lines([line()]);
    else this.#json({ v: 1, ...facts });
  }

  /**
   * Joins the texts of each turn into few writes, until the result is disposed of. With a system call for each short
   * line, a command falls behind a busy stream although its reader is fast.
   */
  joinWrites(): Disposable {
    this.#joined = "";
    return {
      [Symbol.dispose]: () => {
        this.flush();
        this.#joined = undefined;
      },
    };
  }

  /** Writes what {@link joinWrites} holds back, so that a notice can follow it. */
  flush(): void {
    const text = this.#joined;
    if (!text) return;
    this.#joined = "";
    this.#environment.stdout.write(text);
  }

  /** Waits for a slow reader of the output, such as a pager. Output without an end must call it, or fill the memory. */
  async drained(): Promise<void> {
    const { stdout, signal } = this.#environment;
    if (!stdout.writableNeedDrain) return;
    this.#draining ??= abortable(
      new Promise<void>((resolve) => stdout.once("drain", resolve)),
      signal,
    ).finally(() => {
      this.#draining = undefined;
    });
    await this.#draining;
  }

  /** Prints formatted lines. On a terminal, long ones wrap between words. */
  lines(lines: readonly Line[]): void {
    const { TERM } = this.#environment.env;
    const ellipsis = TERM === "dumb" ? "~" : "…";
    const text = lines
      .flatMap((line) => wrapLine(line, this.columns))
      .map((line) => `${paint(line, Number.POSITIVE_INFINITY, this.#color).trimEnd()}\n`);
    this.#write(text.join("").replaceAll("…", ellipsis));
  }

  /** Prints a plain value; sanitised on terminals, unchanged elsewhere. */
  value(value: string | Uint8Array): void {
    if (this.#environment.stdout.isTTY !== true) {
      if (typeof value === "string") return this.#write(`${value}\n`);
      this.flush();
      this.#environment.stdout.write(value);
      return;
    }
    const text = typeof value === "string" ? value : new TextDecoder().decode(value);
    this.#write(`${text.split("\n").map(sanitizeText).join("\n")}\n`);
  }

  async #tablePages<Row>(
    pages: AsyncIterable<readonly Row[]>,
    columns: readonly Column<Row>[],
  ): Promise<void> {
    const missing = new Set<string>();
    let isFirst = true;
    for await (const rows of pages) {
      if (rows.length === 0) continue;
      const { lines, leftOut } = layOutTable(rows, columns, this.columns);
      this.lines(isFirst ? lines : [[], ...lines]);
      for (const title of leftOut) missing.add(title);
      isFirst = false;
      await this.drained();
    }
    this.lines(isFirst ? this.table([], columns) : leftOutLines([...missing], howToSeeAll));
  }

  #valueOf<Row extends Facts>(row: Row, [first]: readonly Column<Row>[]): void {
    if (first !== undefined) this.value(first.full?.(row) ?? first.of(row));
  }

  #json(value: Facts): void {
    this.#write(`${sanitizeJson(jsonOf(value))}\n`);
  }

  #write(text: string): void {
    if (this.#joined === undefined) {
      this.#environment.stdout.write(text);
      return;
    }
    if (this.#joined === "") process.nextTick(() => this.flush());
    this.#joined += text;
    if (this.#joined.length >= joinedLengthMax) this.flush();
  }
}

/**
 * A value as JSON, including the types that JSON lacks: bytes become base64, a bigint its digits, a map an
 * object and a set a list. Returns an empty string for `undefined`.
 */
export function jsonOf(value: unknown): string {
  return JSON.stringify(value, plain) ?? "";
}

function plain(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `value` is the result of `toJSON`, which for a `Buffer` is a list of numbers.
  const original = this[key];
  if (isBinary(original)) return Buffer.from(viewBytes(original)).toString("base64");
  if (typeof value === "bigint") return value.toString();
  if (value instanceof Map) return Object.fromEntries(value);
  if (value instanceof Set) return [...value];
  return value;
}

/** Prints a hint or warning on stderr, unless `--quiet` is set. */
export function notice(
  environment: Environment,
  options: { readonly quiet?: true | undefined },
  text: string,
): void {
  if (options.quiet === true) return;
  environment.stderr.write(`${wrapFor(environment.stderr, completeAdvice(environment, text))}\n`);
}
