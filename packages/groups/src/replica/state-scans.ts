/**
 * The passes over a state that are under way, such as its encoding for a snapshot. A pass over a large state takes many
 * steps, between which the member answers heartbeats and queries. Each must end before the next command changes the state.
 */
export class StateScans {
  readonly #open: Iterator<void>[] = [];

  get areFinished(): boolean {
    return this.#open.length === 0;
  }

  /** Adds a pass, whose steps must not throw. */
  add(steps: Iterator<void>): void {
    this.#open.push(steps);
  }

  /** Takes one step of the oldest pass. */
  step(): void {
    if (this.#open[0]?.next().done) this.#open.shift();
  }

  finish(): void {
    while (!this.areFinished) this.step();
  }

  /**
   * Turns chunks that are read from the live state into chunks of the state as it is now. Those that the caller has not
   * read before the next command are kept in memory. An error of `chunks` reaches the caller when it reads that far.
   */
  capture(chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
    const unread: Uint8Array[] = [];
    let failure: { readonly error: unknown } | undefined;
    function* produce(): Generator<void> {
      try {
        for (const chunk of chunks) {
          unread.push(chunk);
          yield;
        }
      } catch (error) {
        failure = { error };
      }
    }
    const steps = produce();
    function* consume(): Generator<Uint8Array> {
      while (unread.length > 0 || !steps.next().done) yield* unread.splice(0, 1);
      if (failure) throw failure.error;
    }
    this.add(steps);
    return consume();
  }
}
