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
