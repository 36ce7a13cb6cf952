import { type ChildProcess, fork } from "node:child_process";

/** A seed of a scenario. */
export interface SeedRequest {
  readonly name: string;
  readonly seed: number;
}

export interface SeedResult {
  /** The first thing that went wrong, if the seed has failed. */
  readonly problem?: string | undefined;
  /** The kinds of faults that have occurred. */
  readonly faults: readonly string[];
}

/** A process is replaced after this many seeds, because each may leave some of its nodes in memory. */
const seedsPerProcess = 200;

/** Runs one seed at a time in a child process, so that a seed which crashes or hangs is only a failed seed. */
export class SeedProcess implements Disposable {
  readonly #program: URL;
  #child: ChildProcess | undefined;
  #seeds = 0;

  /** @param program - answers each {@link SeedRequest} with a {@link SeedResult}. */
  constructor(program: URL) {
    this.#program = program;
  }

  async run(request: SeedRequest, timeoutMs: number): Promise<SeedResult> {
    this.#child ??= fork(this.#program, {
      execArgv: ["--conditions=mosaik-source"],
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    const child = this.#child;
    const { promise, resolve } = Promise.withResolvers<SeedResult>();
    const fail = (problem: string): void => resolve({ problem, faults: [] });
    const crashed = (code: number | null, signal: string | null): void =>
      fail(`its process has crashed with ${signal ?? `exit code ${code}`}`);
    const timer = setTimeout(() => fail(`it has not ended within ${timeoutMs} ms`), timeoutMs);
    child.on("message", resolve).on("exit", crashed);
    child.send(request, (error) => error && fail(`its process is gone: ${error.message}`));
    const result = await promise;
    clearTimeout(timer);
    child.off("message", resolve).off("exit", crashed);
    // A seed that has failed may not have put back the limits that it had lowered.
    if (result.problem !== undefined || ++this.#seeds === seedsPerProcess) this.#stop();
    return result;
  }

  [Symbol.dispose](): void {
    this.#stop();
  }

  #stop(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
    this.#seeds = 0;
  }
}
