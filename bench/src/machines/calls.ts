/** Whether the library or the machine writes the snapshots. */
export type Form = "usual" | "handWritten";

/** Makes the call `rate` to the leader of any side. */
export type MeasureRate = (load: Calls["rate"]["ask"]) => Promise<number>;

/** The calls that a member answers. */
export interface Calls {
  /** Answers with the node's invite. */
  join: {
    ask: { network: string; seeds: readonly string[]; dir: string; key: string; form: Form };
    answer: string;
  };
  /** Waits until the group has settled, and reads the state with a strong query. */
  inspect: { ask: null; answer: { isLeader: boolean; term: number; entries: number } };
  fill: { ask: { entries: number }; answer: undefined };
  /** Executes commands for a time or `countMax` times, and answers with their number per second. */
  rate: { ask: { entries: number; ms: number; countMax?: number }; answer: number };
  /** Executes commands until the log has reached a position. */
  runTo: {
    ask: { entries: number; position: number };
    answer: { pauseMs: number; failedCalls: number };
  };
}

/** The calls that a member of the bank answers. */
export interface BankCalls {
  /** Answers with the node's invite. */
  join: { ask: Omit<Calls["join"]["ask"], "form"> & { founders: number }; answer: string };
  /** Waits for a state of the group, and answers whether this member leads it. */
  reach: { ask: "online" | "settled"; answer: boolean };
  /** The number of accounts plus the number of later commands, from a strong query. */
  total: { ask: null; answer: number };
  /** The CPU time and the peak memory of the process so far. */
  usage: { ask: null; answer: { cpuUs: number; megabytes: number } };
  fill: { ask: number; answer: undefined };
  /** Executes `count` commands, or goes on until `stop` is called. */
  execute: {
    ask: { count?: number; pending: number };
    answer: { commands: number; pauseMs: number };
  };
  stop: { ask: null; answer: undefined };
  query: { ask: number; answer: undefined };
  /** Each of `count` commands waits for the watchers whose answer it changes. */
  watch: { ask: { query: "account" | "page"; watchers: number; count: number }; answer: undefined };
}
