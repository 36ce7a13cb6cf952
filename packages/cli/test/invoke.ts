import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import type { Environment } from "../src/environment.ts";
import { Interrupted } from "../src/errors.ts";
import { run } from "../src/program.ts";
import { authorityKey } from "./authority.ts";

/** The result of a command. */
export interface Invoked {
  readonly exitCode: number;
  /** Text on stdout and stderr. */
  readonly out: string;
  readonly err: string;
}

/** The environment of a command in tests. */
export interface InvokeOptions {
  /** Width of the terminal. Default: the output is not a terminal. */
  readonly columns?: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly input?: string | Uint8Array | AsyncIterable<string | Uint8Array>;
  /** Makes the input a terminal, so that a command with `columns` asks its questions. */
  readonly isInteractive?: boolean;
  readonly signal?: AbortSignal;
  /** Interrupts the command once its output matches, with SIGINT (default) or SIGTERM. */
  readonly until?: RegExp;
  readonly by?: "SIGINT" | "SIGTERM";
  /** Called with everything that is written to stdout. */
  readonly onOut?: (text: string) => void;
  /** Called with everything that is written to stderr. */
  readonly onErr?: (text: string) => void;
  /** Acts like a pager: stdout is not read until the command waits for its reader and this function has finished. */
  readonly onStalled?: () => unknown;
}

/**
 * A folder for commands that do not need a particular one. Its configuration gives them more time, since a
 * busy machine is not a failure.
 */
export const emptyFolder: string = mkdtempSync(join(tmpdir(), "mosaik-cli-"));
writeFileSync(join(emptyFolder, "mosaik.config.json"), JSON.stringify({ timeout: "2m" }));

/** The options that make a command an operator of nodes with the `authorities` of `authority.ts`. */
export const asAuthority = ["--authority-key", join(emptyFolder, "authority")] as const;
writeFileSync(asAuthority[1], authorityKey);

/** Runs a command in this process. */
export async function invoke(
  args: readonly string[],
  options: InvokeOptions = {},
): Promise<Invoked> {
  const stop = new AbortController();
  const { input = [], until, by = "SIGINT", signal = stop.signal } = options;
  const end = new Interrupted(by, by === "SIGINT" ? 130 : 143);
  const out = sink(
    options.columns,
    (text) => {
      options.onOut?.(text);
      if (until?.test(out.text())) stop.abort(end);
    },
    options.onStalled,
  );
  const err = sink(options.columns, options.onErr);
  const environment: Environment = {
    stdin: Readable.from(
      typeof input === "string" || input instanceof Uint8Array ? [Buffer.from(input)] : input,
    ),
    stdout: out.stream,
    stderr: err.stream,
    env: { XDG_CONFIG_HOME: emptyFolder, MOSAIK_MDNS: "off", ...options.env },
    cwd: options.cwd ?? emptyFolder,
    signal,
  };
  if (options.isInteractive) Object.assign(environment.stdin, { isTTY: true });
  const exitCode = await run(args, environment);
  return { exitCode, out: out.text(), err: err.text() };
}

interface TestSink {
  readonly stream: Environment["stdout"];
  readonly text: () => string;
}

function sink(
  columns: number | undefined,
  onText: (text: string) => void = () => {},
  onStalled?: () => unknown,
): TestSink {
  const chunks: Buffer[] = [];
  const stream = new PassThrough(onStalled && { highWaterMark: 1 });
  if (onStalled !== undefined) {
    stream.pause().on("newListener", async (event) => {
      if (event !== "drain" || !stream.isPaused()) return;
      await onStalled();
      stream.resume();
    });
  }
  stream.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    onText(chunk.toString("utf8"));
  });
  const terminal = columns === undefined ? {} : { isTTY: true, columns };
  return {
    stream: Object.assign(stream, terminal),
    text: () => Buffer.concat(chunks).toString("utf8"),
  };
}
