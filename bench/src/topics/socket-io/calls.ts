/** The calls of a Socket.IO server. */
export interface ServerCalls {
  /** Starts the server with the adapter of a side. */
  readonly open: { readonly ask: ServerPlace; readonly answer: Listening };
  /** Waits until the adapter reaches all servers, which have that many clients together. */
  readonly ready: { readonly ask: { readonly clients: number }; readonly answer: null };
  /** Broadcasts for a while, to one room after the other; answers how many times. */
  readonly load: { readonly ask: Load; readonly answer: number };
  /** The processor time that the process has used, in microseconds. */
  readonly cpuUs: { readonly ask: null; readonly answer: number };
}

/** The calls of the process that has all clients of a side. */
export interface ClientCalls {
  /** Connects `roomSize` clients for each room, each to another server. */
  readonly connect: {
    readonly ask: { readonly ports: readonly number[]; readonly roomSize: number };
    readonly answer: null;
  };
  /** Waits until that many events have come since the last call. */
  readonly arrived: { readonly ask: { readonly events: number }; readonly answer: Arrived };
}

/** The sides. */
export type SideName = "ours" | "redis" | "redisSharded";

/** Which server a process is, and where it finds the others. */
export interface ServerPlace {
  readonly side: SideName;
  readonly index: number;
  /** Of Redis, or of our first server. That server itself has none. */
  readonly address: string | undefined;
}

/** Where the clients find a server, and where the other servers do. */
interface Listening {
  readonly port: number;
  readonly address: string;
}

/** One run of a server. */
export interface Load {
  readonly ms: number;
  /** A steady rate, at which latencies are measured. Without it the server is as fast as the clients allow. */
  readonly perSecond?: number;
}

/** The events of one run. */
interface Arrived {
  readonly lastUs: number;
  /** From the broadcast until a client had the event, in a run at a steady rate. */
  readonly p50us: number;
  readonly p99us: number;
}

/** What a server broadcasts. As JSON it has about 100 bytes. */
export interface Broadcast {
  /** The index of the server. */
  readonly from: number;
  /** Counts the broadcasts of that server. Divided by {@link rooms}, it leaves the number of the room. */
  readonly number: number;
  /** When it was broadcast, or 0 if it is not timed. */
  readonly sentUs: number;
  readonly text: string;
}

export const servers = 3;
export const rooms = 120;
