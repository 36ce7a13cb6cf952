import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const children = new Set<ChildProcess>();

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

/** Starts a program of this folder, which is killed when this process exits. */
export function start(program: string, argument: object): ChildProcess {
  const child = fork(join(import.meta.dirname, program), [JSON.stringify(argument)], {
    execArgv: [...process.execArgv, "--expose-gc", "--heapsnapshot-signal=SIGUSR2"],
  });
  children.add(child);
  return child.on("exit", () => children.delete(child));
}

export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Runs one round at a time and outlasts failures, so an overloaded machine only slows it down. */
export async function repeat(
  perMinute: number,
  counts: { failures: number },
  run: (round: number) => Promise<void>,
): Promise<void> {
  for (let round = 0; ; round++) {
    const done = run(round).catch((error: unknown) => {
      counts.failures++;
      print(String(error));
    });
    await Promise.all([done, sleep(60_000 / perMinute)]);
  }
}
