import { isError, summarizeValue } from "@mosaik/primitives/internal";
import type { Key } from "../../engine/table.ts";
import { describeFailure } from "../failure.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import {
  bytesOfLine,
  type LogReport,
  logBytesMax,
  logLinesMax,
  type RawJobLogLine,
} from "../queue/operations/records/job-log.ts";

/** The lines of one call of a handler that the data nodes have not confirmed. It holds no more than a job can keep. */
export class RunLog {
  /** The present token of the run. */
  token: number;
  readonly id: Key;
  readonly #call: number;
  readonly #pending: { readonly line: RawJobLogLine; readonly bytes: number }[] = [];
  /** The number of lines before the pending ones. */
  #first = 0;
  #bytes = 0;

  constructor(id: Key, token: number) {
    this.id = id;
    this.#call = token;
    this.token = token;
  }

  /** The size of the pending lines; 0 if there are none. */
  get bytes(): number {
    return this.#bytes;
  }

  add(line: RawJobLogLine): void {
    const bytes = bytesOfLine(line);
    this.#pending.push({ line, bytes });
    this.#bytes += bytes;
    while (this.#pending.length > logLinesMax || this.#bytes > logBytesMax) this.#forget(1);
  }

  /** The report of all pending lines. */
  report(): LogReport {
    const lines = this.#pending.map(({ line }) => line);
    return { id: this.id, token: this.token, call: this.#call, first: this.#first, lines };
  }

  /** Forgets the lines of a report that has arrived. */
  confirm({ first, lines }: LogReport): void {
    this.#forget(first + lines.length - this.#first);
  }

  #forget(count: number): void {
    for (const { bytes } of this.#pending.splice(0, count)) {
      this.#first++;
      this.#bytes -= bytes;
    }
  }
}

/** The text of the values that a handler has passed to `run.log`. It never throws. */
export function formatLine(values: readonly unknown[]): string {
  const lengthMax = queueLimits.logLineLength;
  const text = values.map(formatValue).join(" ");
  return (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text).toWellFormed();
}

function formatValue(value: unknown): string {
  const lengthMax = queueLimits.logLineLength;
  try {
    if (isError(value)) return describeFailure(value, lengthMax);
    // One character more lets the line show that it was cut.
    if (typeof value === "object") return summarizeValue(value, lengthMax + 1);
    return String(value).slice(0, lengthMax + 1);
  } catch {
    return "(cannot be displayed)"; // a proxy or a getter that throws
  }
}
