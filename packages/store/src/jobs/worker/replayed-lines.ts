/**
 * Recognizes the log lines that an earlier run of the job has stored. A replay takes the same course as that run, so it
 * begins with the same lines. Lines inside steps are not counted, because a replay does not call their functions.
 */
export class ReplayedLines {
  #seen = 0;
  #stored: number;

  constructor(stored: number) {
    this.#stored = stored;
  }

  /** The number of lines that the next replay can leave out. */
  get stored(): number {
    return this.#stored;
  }

  /** Counts a line that the handler logs. */
  count(): "new" | "replayed" {
    return ++this.#seen <= this.#stored ? "replayed" : "new";
  }

  /** Call it when the run is suspended, because the lines so far are stored no later than that report. */
  markStored(): void {
    this.#stored = Math.max(this.#stored, this.#seen);
  }
}
