import { execFileSync, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { onTestFinished } from "vitest";

const main = fileURLToPath(new URL("../src/main.ts", import.meta.url));
let started = 0;

/** Runs the demo, without a terminal, and follows what it says. */
export function start(args: readonly string[]) {
  const network = `test-${process.pid}-${++started}-${Date.now()}`;
  const named = args.includes("--help") ? args : [...args, "--network", network];
  const child = spawn(process.execPath, ["--conditions=mosaik-source", main, ...named], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const said = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (part: string) => {
      said[name] += part;
    });
  }
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  return {
    child,
    network,
    ended,
    stdout: () => said.stdout,
    stderr: () => said.stderr,
  };
}

/** The processes whose command line names a network: `pid command`. */
export function processesOf(network: string): string[] {
  return listProcesses().filter((line) => line.includes(network));
}

function listProcesses(): string[] {
  if (process.platform !== "linux") {
    return execFileSync("ps", ["-eo", "pid,args"], { encoding: "utf8" }).split("\n");
  }
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      return `${pid} ${readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ")}`;
    } catch {
      return []; // it has ended in between
    }
  });
}
