import type { Access } from "../data/calls.ts";

/** What is moved: a map with values of some length, or a queue with waiting jobs. */
export type DataSet =
  | { readonly kind: "map"; readonly count: number; readonly valueBytes: number }
  | { readonly kind: "queue"; readonly count: number };

/** A data node's view of its group. */
interface Membership {
  readonly peer: string;
  readonly group: string;
  readonly instance: string;
  readonly isLeader: boolean;
  readonly isOnline: boolean;
  readonly voters: number;
}

interface Call<Ask, Answer> {
  readonly ask: Ask;
  readonly answer: Answer;
}

/** The calls of the processes in the benchmark of key spaces. */
export interface Calls {
  /** Starts a client, or with a folder a data node, and returns its invite. */
  readonly open: Call<Access & { readonly dir?: string; readonly space?: string }, string>;
  readonly membership: Call<null, Membership>;
  /** Adds jobs, at a rate if one is given, and runs them. */
  readonly runJobs: Call<
    { queue: string; space: string; jobs: number; perSecond: number | undefined },
    null
  >;
  /** Stores the data set in the default space. */
  readonly fill: Call<DataSet, null>;
  /** Moves the data set, and checks that all of it has arrived. */
  readonly move: Call<
    { to: string },
    { pausedMs: number; estimateMs: number; entries: number; bytes: number }
  >;
  /** Saves a data node's space to a file, restores that file, and returns the new instance of the group. */
  readonly backUpAndRestore: Call<Membership & { readonly file: string }, string>;
  /** Begins to write to a small map in each of the spaces. */
  readonly startWriting: Call<readonly string[], null>;
  /** Ends that, and returns the longest write in each space, in milliseconds. */
  readonly stopWriting: Call<null, number[]>;
}
