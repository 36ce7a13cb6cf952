import type { CommandUnknownOpts as AnyCommand } from "@commander-js/extra-typings";

/** A stream that a command writes to. */
export type Sink = NodeJS.WritableStream & {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly writableNeedDrain?: boolean;
};

/** The process environment of a command. Tests pass their own. */
export interface Environment {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  /** For data only. */
  readonly stdout: Sink;
  /** For hints, warnings, errors and questions. */
  readonly stderr: Sink;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The folder of `mosaik.config.json` and of relative paths. */
  readonly cwd: string;
  /** Aborts to stop the command. The reason is an `Interrupted`. */
  readonly signal: AbortSignal;
  /** Returns the command that runs, once its options have been parsed. */
  readonly runningCommand?: () => AnyCommand | undefined;
}

/** The environment of this process. */
export function processEnvironment(signal: AbortSignal): Environment {
  const { stdin, stdout, stderr, env } = process;
  return { stdin, stdout, stderr, env, cwd: process.cwd(), signal };
}
