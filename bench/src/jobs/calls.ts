/** The calls of the processes in the jobs benchmark. */
export interface Calls {
  /** Makes this process one of our data nodes, and answers with its address. */
  readonly startDataNode: { readonly ask: DataNodePlace; readonly answer: string };
  /** Opens the queue. */
  readonly open: { readonly ask: Place; readonly answer: null };
  /** Starts to run jobs, so many at the same time. */
  readonly work: { readonly ask: { readonly concurrency: number }; readonly answer: null };
  /** Adds jobs for a while, with so many calls pending, and waits until all are completed. */
  readonly load: {
    readonly ask: { readonly pending: number; readonly ms: number; readonly keys?: number };
    readonly answer: Load;
  };
  /** Adds jobs in bulk while the queue is paused, resumes it, and waits until all are completed. */
  readonly backlog: {
    readonly ask: { readonly jobs: number; readonly keys: number };
    readonly answer: Load;
  };
  /** The processor time that this process has used, in microseconds. */
  readonly cpuUs: { readonly ask: null; readonly answer: number };
  /** Adds a number of jobs in bulk. */
  readonly fill: { readonly ask: { readonly jobs: number }; readonly answer: null };
  /** Adds a job that never ends. */
  readonly addEndless: { readonly ask: null; readonly answer: null };
  /** Waits until this process runs such a job. */
  readonly runsEndless: { readonly ask: null; readonly answer: null };
}

/** Where a process opens the queue. */
export interface Place {
  readonly side: SideName;
  /** The secret of our network. */
  readonly secret: string;
  /** The addresses of our data nodes, or the socket of Redis. */
  readonly addresses: readonly string[];
}

/** The number of our data nodes. */
export const dataNodesCount = 3;

/** Where one of our data nodes runs. */
export interface DataNodePlace {
  readonly secret: string;
  /** The addresses of the data nodes that have started before it. */
  readonly addresses: readonly string[];
  readonly directory: string;
}

/** The jobs of one run. */
export interface Load {
  readonly jobs: number;
  /** From before the first was added until the last was completed. */
  readonly tookMs: number;
}

/** The sides: ours, and BullMQ on a Redis that syncs before each answer, or once a second. */
export type SideName = "ours" | "bullmqAlways" | "bullmqEverysec";

/** The content of a job; {@link endless} never ends. */
export interface Mail {
  readonly to: string;
  readonly number: number;
}

/** The number of a job that never ends. */
export const endless = -1;

/** A job queue, opened in one process. */
export interface JobSide {
  /** With `keys`, the jobs are spread over so many keys by their numbers. Only our side has keys. */
  add(mail: Mail, keys?: number): Promise<void>;
  addMany(mails: readonly Mail[], keys?: number): Promise<void>;
  setPaused(isPaused: boolean): Promise<void>;
  work(run: (mail: Mail) => Promise<void>, concurrency: number): Promise<void>;
  /** Number of jobs that are not completed; it includes all that this process has added. */
  left(): Promise<number>;
  close(): Promise<void>;
}
