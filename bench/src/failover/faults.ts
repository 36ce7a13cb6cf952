import { spawn } from "node:child_process";
import { cutOff, type Host } from "./hosts.ts";

export const faults = ["killed", "starved", "cut-off", "hanging-disk"] as const;
export type Fault = (typeof faults)[number];

/** The first pauses are shorter than an election timeout, so followers can get used to them. */
const starving = { firstPauseMs: 600, growth: 1.5, runMs: 20 };

/** Begins a fault of a server. Dispose of the result before the server is ended. */
export function inject(fault: Fault, pid: number, host: Host): Disposable | undefined {
  switch (fault) {
    case "killed":
      return void process.kill(pid, "SIGKILL");
    case "starved":
      return starve(pid);
    case "cut-off":
      return cutOff(host);
    case "hanging-disk":
      return hangDisk(pid);
  }
}

function starve(pid: number): Disposable {
  let timer: NodeJS.Timeout;
  const pause = (ms: number): void => {
    process.kill(pid, "SIGSTOP");
    timer = setTimeout(() => {
      process.kill(pid, "SIGCONT");
      timer = setTimeout(() => pause(ms * starving.growth), starving.runMs);
    }, ms);
  };
  pause(starving.firstPauseMs);
  return { [Symbol.dispose]: () => clearTimeout(timer) };
}

/** Blocks each thread that waits for the disk. A preloaded library would miss etcd, since Go bypasses libc. */
function hangDisk(pid: number): Disposable {
  const calls = "fsync,fdatasync,pwrite64";
  const rules = [`--trace=${calls}`, `--inject=${calls}:delay_enter=60s`];
  const tracer = spawn("strace", ["-fq", "--output=/dev/null", `--attach=${pid}`, ...rules], {
    stdio: "inherit",
  });
  return {
    [Symbol.dispose]() {
      if (!tracer.kill("SIGKILL")) throw new Error("strace ended before the trial did");
    },
  };
}
