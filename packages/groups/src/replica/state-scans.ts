/**
 * The passes over a state that are under way, such as its recording for a snapshot. A pass over a large state takes many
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
   * Adds a pass that copies the state, and returns the chunks of that copy. Until the copy is complete, reading takes a
   * step of the pass and gives `undefined`. An error of the pass reaches the caller when it reads that far.
   */
  capture<Copy>(
    pass: Generator<void, Copy>,
    encode: (copy: Copy) => Iterable<Uint8Array>,
  ): Iterable<Uint8Array | undefined> {
    let chunks: Iterable<Uint8Array> = [];
    let failure: { readonly error: unknown } | undefined;
    function* produce(): Generator<void> {
      try {
        chunks = encode(yield* pass);
      } catch (error) {
        failure = { error };
      }
    }
    const steps = produce();
    function* consume(): Generator<Uint8Array | undefined> {
      while (!steps.next().done) yield undefined;
      if (failure) throw failure.error;
      yield* chunks;
    }
    this.add(steps);
    return consume();
  }
}
