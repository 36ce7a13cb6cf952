import { formatBytes } from "@mosaik/primitives/internal";
import type { Environment } from "../environment.ts";
import { notice } from "./printer.ts";
import { widthOf } from "./text.ts";
import { wrapText } from "./wrap.ts";

/** How often progress is reported, in milliseconds: on a terminal, and in a log. */
export const progressEveryMs = { terminal: 200, log: 5_000 };
/** Moves the cursor to the start of its line, and clears that line. */
const clearLine = "\r\u001b[2K";
const clearLineAbove = "\u001b[A\u001b[2K";

type QuietFlag = Parameters<typeof notice>[1];

/** Shows progress on standard error: in one line that is redrawn on a terminal, and else in lines for a log. */
export class ProgressLine implements Disposable {
  /** How long to wait between two reports, in milliseconds. */
  readonly everyMs: number;
  readonly #environment: Environment;
  readonly #options: QuietFlag;
  readonly #isRedrawn: boolean;
  /** Clears what was drawn last. */
  #clear: string | undefined;

  constructor(environment: Environment, options: QuietFlag) {
    this.#environment = environment;
    this.#options = options;
    const isTerminal = environment.stderr.isTTY === true && environment.env["TERM"] !== "dumb";
    this.#isRedrawn = isTerminal && !options.quiet;
    this.everyMs = progressEveryMs[this.#isRedrawn ? "terminal" : "log"];
  }

  show(text: string): void {
    if (!this.#isRedrawn) return notice(this.#environment, this.#options, text);
    const { stderr } = this.#environment;
    const columns = stderr.columns || 80;
    const lines = wrapText(text, columns - 1);
    stderr.write((this.#clear ?? clearLine) + lines.join("\n"));
    // The terminal itself breaks a word that is longer than a line.
    const rows = lines.reduce((sum, line) => sum + (Math.ceil(widthOf(line) / columns) || 1), 0);
    this.#clear = clearLine + clearLineAbove.repeat(rows - 1);
  }

  [Symbol.dispose](): void {
    if (this.#clear !== undefined) this.#environment.stderr.write(this.#clear);
  }
}

/** A wait that is shorter than this, in milliseconds, needs no explanation. */
const patienceMs = 1_500;

/** Tells a person at a terminal what a command is waiting for, until the result is disposed. */
export function explainWait(
  environment: Environment,
  options: QuietFlag,
  text: string,
): Disposable {
  const line = new ProgressLine(environment, options);
  const timer =
    environment.stderr.isTTY === true ? setTimeout(() => line.show(text), patienceMs) : undefined;
  return {
    [Symbol.dispose]: () => {
      clearTimeout(timer);
      line[Symbol.dispose]();
    },
  };
}

/** Shows how many bytes a step has handled. A step that ends before the first report is due shows nothing. */
export class ByteProgress implements Disposable {
  readonly #line: ProgressLine;
  readonly #timer: ReturnType<typeof setInterval>;
  #bytes = 0;

  constructor(environment: Environment, options: QuietFlag, step: string, totalBytes?: number) {
    this.#line = new ProgressLine(environment, options);
    const total = totalBytes === undefined ? "" : ` of ${formatBytes(totalBytes)}`;
    this.#timer = setInterval(() => {
      const done = this.#bytes === 0 ? "preparing" : formatBytes(this.#bytes) + total;
      this.#line.show(`${step}: ${done}`);
    }, this.#line.everyMs);
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#line[Symbol.dispose]();
  }
}
