import type { Fault } from "./faults.ts";

export const sideNames = ["ours", "etcd"] as const;

/** The defaults of etcd, which draws each timeout between its setting and twice that. Both sides use them. */
export const timings = { heartbeatMs: 100, minElectionMs: 1_000, maxElectionMs: 2_000 } as const;

/** A trial ends this long after its fault began, in milliseconds. */
export const capMs = 10_000;

/** What a new cluster is started with. */
export interface Site {
  readonly folder: string;
  /** The URL of the bundled program of our data nodes. */
  readonly program: string;
}

interface Server {
  readonly pid: number;
  /** It is `none` until the server is a voter that knows a leader. */
  role(): Promise<"leader" | "follower" | "none">;
}

/** One server on each host, and a client. Disposing of it ends them all. */
export interface Cluster extends AsyncDisposable {
  readonly servers: readonly Server[];
  write(number: number): Promise<unknown>;
}

export interface Calls {
  start: { ask: Site & { readonly side: (typeof sideNames)[number] }; answer: null };
  /** Uses up the cluster. It answers with the longest gap in milliseconds, or `capped` if writes did not recover. */
  trial: { ask: Fault; answer: number | "capped" };
}

export interface DataNodeCalls {
  open: {
    ask: { network: string; secret: string; seeds: string[]; listen: string[]; dir: string };
    answer: null;
  };
  role: { ask: null; answer: Awaited<ReturnType<Server["role"]>> };
}
