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
  /** The answer is `null` until the data node has been given its space. */
  readonly membership: Call<null, Membership | null>;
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

/** The replicas on a data node, with the size of their live data. */
export type Holdings = { space: string; bytes: number; isLeader: boolean }[];

/** The calls of the processes in the case in which the network grows. */
export interface GrowthCalls {
  /** Starts a client, or with a folder a data node. */
  readonly open: Call<
    Access & { dir?: string; tags?: string[]; founders?: string[]; space?: string[] },
    { invite: string; peer: string }
  >;
  /** Asks the data node with this peer id what it holds. */
  readonly holdings: Call<string, Holdings>;
  /** Drains this data node, and closes it. */
  readonly leave: Call<null, null>;
  /** Fills a map and takes a lock in each space, and begins to write to each map at a fixed rate. */
  readonly startLoad: Call<{ spaces: string[]; entries: number; perSecond: number }, null>;
  /** Ends the load, and checks that every acknowledged write is stored. */
  readonly stopLoad: Call<
    null,
    { writes: number; failedCalls: number; lostLocks: number; longestWriteMs: number }
  >;
}
