/** How a node joins its network. With a folder, it is the only data node unless `data` is false. */
export interface Place {
  readonly network: string;
  readonly seeds?: readonly string[];
  readonly secret?: string;
  readonly dir?: string;
  readonly data?: false;
  /** Set for a node that would otherwise warn of thousands of failures. */
  readonly isSilent?: true;
}

interface Call<Ask, Answer = void> {
  readonly ask: Ask;
  readonly answer: Answer;
}

/** The calls to a process of this benchmark. */
export interface Calls {
  /** Starts the node that the following calls use, and returns its invite. */
  readonly join: Call<Place, string>;
  /** The CPU time of this process so far, in microseconds. */
  readonly cpuUs: Call<null, number>;
  readonly fillNotes: Call<number>;
  readonly checkNotes: Call<number>;
  readonly deleteNote: Call<number>;
  /** Writes until `stopWriting` is called, and returns the milliseconds of each write. */
  readonly keepWriting: Call<null, number[]>;
  readonly stopWriting: Call<null>;
  readonly joinBank: Call<{ readonly key: string; readonly founders: number }>;
  readonly isLeader: Call<null, boolean>;
  readonly openAccounts: Call<number>;
  /** Executes commands, 128 at a time, and returns the longest pause between two results in milliseconds. */
  readonly execute: Call<{ readonly count: number; readonly accounts: number }, number>;
  /** How often an account has been opened or changed. */
  readonly total: Call<null, number>;
  readonly startWebhooks: Call<null>;
  /** Appends events of failing keys. Once the consumer group has passed them, it returns the bytes that the group stores. */
  readonly pileUp: Call<{ readonly keys: number; readonly eventsPerKey: number }, number>;
  /** Appends and handles events of the healthy key, up to 1,000 at a time, and counts the failed attempts of the others. */
  readonly deliver: Call<number, { readonly seconds: number; readonly failures: number }>;
}
