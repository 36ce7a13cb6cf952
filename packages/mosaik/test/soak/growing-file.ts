import { closeSync, openSync, readFileSync } from "node:fs";

/** A file to which other processes append lines. */
export class GrowingFile {
  readonly path: string;
  readonly #descriptor: number;
  /** The start of a line whose end was not read yet. */
  #partial = "";

  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "a+");
  }

  /** The whole lines that were appended since the last call. */
  newLines(): string[] {
    const lines = (this.#partial + readFileSync(this.#descriptor, "utf8")).split("\n");
    this.#partial = lines.pop() ?? "";
    return lines;
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
