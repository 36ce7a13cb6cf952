import type { DataNodePlace } from "../data/calls.ts";

/** The calls of the processes in the workflows benchmark. */
export interface Calls {
  /** Makes this process one of our data nodes, and answers with its address. */
  readonly startDataNode: { readonly ask: DataNodePlace; readonly answer: string };
  /** Connects to the data nodes or to PostgreSQL. A worker also starts to run workflows. */
  readonly open: { readonly ask: Place; readonly answer: null };
  /** Starts a number of workflows, and waits until none is waiting for a worker or running. */
  readonly load: {
    readonly ask: { readonly workflows: number; readonly kind: WorkflowKind };
    readonly answer: null;
  };
  /** Returns the number of steps that this process has run, and starts again at 0. */
  readonly stepsRun: { readonly ask: null; readonly answer: number };
  /** Returns the processor time that this process has used so far. */
  readonly cpuMs: { readonly ask: null; readonly answer: number };
  /** Collects the garbage, and returns the bytes of the heap and of buffers that remain. */
  readonly liveBytes: { readonly ask: null; readonly answer: number };
}

/** The sides: ours, DBOS with a queue, and DBOS with workflows that run in the process that starts them. */
export type SideName = "ours" | "dbosQueue" | "dbosDirect";

/** How a process takes part. */
export interface Place {
  readonly side: SideName;
  /** The secret of our network. */
  readonly secret: string;
  /** The addresses of our data nodes, or the URL of PostgreSQL. */
  readonly addresses: readonly string[];
  /** The number of workflows that it runs at the same time; 0 if it only starts them. */
  readonly concurrency: number;
}

/** What a workflow does after its second step: it goes on, or sleeps for 30 days. */
export type WorkflowKind = "plain" | "sleeping";

/** The steps of each workflow. */
export const stepNames = ["reserve", "charge", "pack", "ship", "notify"] as const;

/** What a workflow needs of its engine. */
export interface Engine {
  step(name: (typeof stepNames)[number], body: () => Promise<string>): Promise<string>;
  sleep(name: "cooling-off", ms: number): Promise<void>;
}

/** The workflow that all sides run. */
export type Workflow = (kind: WorkflowKind, engine: Engine) => Promise<void>;

/** A workflow engine, opened in one process. */
export interface WorkflowSide {
  /** Resolves when the workflow is stored; on the side `dbosDirect`, when it has ended. */
  start(kind: WorkflowKind): Promise<void>;
  /** Whether a workflow is waiting for a worker, or running. */
  isBusy(): Promise<boolean>;
}
