import type { PoolConfig } from "pg";
import type { Figures } from "../run-cases.ts";

/** How a node joins its network. With a folder, it is the only data node unless `data` is false. */
export interface Place {
  readonly network: string;
  readonly seeds?: readonly string[];
  readonly secret?: string;
  readonly dir?: string;
  readonly data?: false;
}

/** Transactions that each take the next number of a counter, and store an invoice with it. */
export interface InvoiceLoad {
  readonly pending: number;
  readonly clients?: number;
  readonly counters?: number;
  /** Each transaction first checks that its invoice does not exist. */
  readonly checksFirst?: boolean;
}

/** Transactions in PostgreSQL that each insert an order, and either add a job or insert a second row. */
interface CommitLoad {
  readonly count: number;
  readonly pending: number;
  readonly hasJob: boolean;
  /** The pauses before the commits, which repeat. */
  readonly pausesMs?: readonly number[];
}

interface Call<Ask, Answer = void> {
  readonly ask: Ask;
  readonly answer: Answer;
}

/** The calls to a process of this benchmark. */
export interface Calls {
  readonly invoices: Call<InvoiceLoad, Figures>;
  readonly acknowledge: Call<null, Figures>;
  readonly failingSteps: Call<null, Figures>;
  /** Starts the node that the following calls use, and returns its invite. */
  readonly join: Call<Place, string>;
  /** The CPU time of this process so far, in microseconds. */
  readonly cpuUs: Call<null, number>;
  readonly missingKeys: Call<null, Figures>;
  readonly openLoops: Call<null>;
  /** Runs workflows to their end, and returns how often they have passed through their loops. */
  readonly loop: Call<{ readonly workflows: number; readonly iterations: number }, number>;
  /** Starts a second node, which consumes the streams. */
  readonly openStreams: Call<Place>;
  /** Sends both kinds of orders, and returns the CPU time per item in microseconds. */
  readonly stream: Call<null, { readonly rich: number; readonly plain: number }>;
  readonly openOutbox: Call<PoolConfig>;
  /** Creates the tables, and starts the relay and a worker. */
  readonly relay: Call<null>;
  readonly commit: Call<CommitLoad>;
  /** Waits until this many jobs have started, and returns the milliseconds since each was added. */
  readonly started: Call<number, number[]>;
  readonly followers: Call<null, Figures>;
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
}
