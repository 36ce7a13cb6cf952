import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { bundleArguments, oldestNode } from "../tooling/scripts/processes/runtimes.ts";

const running: ChildProcess[] = [];

/** Kills all running examples. */
export function killExamples(): void {
  for (const child of running.splice(0)) child.kill("SIGKILL");
}

/** Runs an example as its first line says, on the oldest Node.js, and follows what it prints. */
export function startExample(
  file: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
  cwd = import.meta.dirname,
) {
  const child = spawn(oldestNode(), [...bundleArguments(), file, ...args], {
    cwd,
    env: { ...process.env, ...variables },
  });
  running.push(child);
  return followProcess(child);
}

/** Follows what a process prints. */
export function followProcess(child: ChildProcessWithoutNullStreams) {
  let text = "";
  let printed = "";
  const listeners = new Set<() => void>();
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (part: string) => {
      text += part;
      if (stream === child.stdout) printed += part;
      for (const listener of [...listeners]) listener();
    });
  }
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  return {
    /** Its output, without warnings and errors. */
    output: () => printed,
    ended,
    /** Types a line on the keyboard of the process. */
    type: (line: string) => void child.stdin.write(`${line}\n`),
    /** Kills the process with SIGKILL. */
    kill: () => void child.kill("SIGKILL"),
    /** Asks the process to shut down, with SIGTERM. */
    terminate: () => void child.kill("SIGTERM"),
    /** Freezes the process until `resume`, with SIGSTOP. */
    pause: () => void child.kill("SIGSTOP"),
    resume: () => void child.kill("SIGCONT"),
    said: (pattern: RegExp): Promise<RegExpExecArray> =>
      new Promise((resolve, reject) => {
        const look = (): void => {
          const match = pattern.exec(text);
          if (match !== null) resolve(match);
        };
        listeners.add(look);
        look();
        void ended.then(() => reject(new Error(`it ended before ${pattern}: ${text}`)));
      }),
  };
}
