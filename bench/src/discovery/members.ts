/** Members of a network, each a process on this machine. All times are milliseconds. */
export interface Members {
  /** Loads the code of processes that need that. */
  load(): Promise<void>;
  /** The processes. */
  readonly processIds: readonly number[];
  /** The time from the moment at which all others start and join the first one until each knows all. */
  start(): Promise<number>;
  /** The time until all others know a changed tag of one. */
  change(): Promise<number>;
  /** The time until all others have removed one that was killed. */
  kill(): Promise<number>;
  close(): Promise<void>;
}
