/** The systems that are compared. Both sides of etcd call the same members. */
export const sideNames = ["ours", "etcd", "bareEtcd"] as const;

/** The name of a side. */
export type SideName = (typeof sideNames)[number];

/** The value of every write and read: a text of 64 characters. */
export const value: string = "v".repeat(64);
/** Writes go to this many keys in turn. */
export const writtenKeysCount = 10_000;
/** Reads ask for this many keys in turn, all of which exist. */
export const readKeysCount = 1_000;

/** What a client does again and again. */
export type Workload =
  | { readonly kind: "write"; readonly collections: number }
  | { readonly kind: "read" }
  | { readonly kind: "lock" };

/** A workload that is ready to be timed. */
export interface Prepared {
  /** Carries out one operation. Operations are numbered from 0 in each run. */
  operate(number: number): Promise<unknown>;
}

/** Opens and fills what a workload needs. */
export type Prepare = (workload: Workload) => Promise<Prepared>;

/** What a process needs to join the network. For etcd, the only seed is the URL of its leader. */
export interface Access {
  readonly secret: string;
  readonly seeds: readonly string[];
}

/** The number of our data nodes in a replicated benchmark. */
export const dataNodesCount = 3;

/** Where one of our data nodes runs. */
export interface DataNodePlace {
  readonly secret: string;
  /** The addresses of the data nodes that have started before it. */
  readonly addresses: readonly string[];
  readonly directory: string;
}

/** The result of one run of a client. */
export interface Run {
  readonly operations: number;
  readonly perSecond: number;
  readonly p50us: number;
  readonly p99us: number;
  /** The processor time of the client's process for one operation. */
  readonly clientCpuUs: number;
}

/** The calls to the process of a client. */
export interface ClientCalls {
  readonly open: { readonly ask: Access & { readonly side: SideName }; readonly answer: null };
  /** Keeps operations pending for a time. With `perSecond`, none begins before its turn at that rate. */
  readonly run: {
    readonly ask: {
      readonly workload: Workload;
      readonly pending: number;
      readonly ms: number;
      readonly perSecond?: number;
      /** Ends the run after this many operations, even if there is time left. */
      readonly countMax?: number;
    };
    readonly answer: Run;
  };
}

/** The calls to the process of a data node. */
export interface DataNodeCalls {
  /** Starts the node, and returns its invite. */
  readonly open: { readonly ask: Access & { readonly dir: string }; readonly answer: string };
  /** The processor time that the process has used so far. */
  readonly cpuUs: { readonly ask: null; readonly answer: number };
}

/** The calls to the process whose nodes follow the first map. */
export interface FollowerCalls {
  readonly open: { readonly ask: Access & { readonly nodes: number }; readonly answer: null };
  /** Starts this many replicas and as many watchers on each node. */
  readonly follow: { readonly ask: { readonly each: number }; readonly answer: null };
  /** Waits until every follower has seen that many writes, and then ends them all. */
  readonly finish: { readonly ask: { readonly writes: number }; readonly answer: null };
}
