/** The machine and the process in which a node runs. */
export interface Host {
  /** It is the same for all processes and containers of a machine, and `undefined` if it is not known. */
  readonly id: string | undefined;
  /** Starts to measure how late timers fire, and passes each delay to `observe`, in milliseconds. */
  watchEventLoop(observe?: (delayMs: number) => void): EventLoopWatch;
}

/** A running measurement of the event loop. */
export interface EventLoopWatch {
  /** The delays that have ended in the last `withinMs`, without the time of blocking writes, in milliseconds. */
  stalls(withinMs: number): number[];
  /** Stops measuring. */
  close(): void;
}
