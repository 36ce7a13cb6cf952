// The program of a process reaper. When its parent ends, it kills the registered processes, because
// a stopped process (SIGSTOP) cannot end by itself.
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";

const [, , , folder = ""] = process.argv;
const pids = new Set<number>();

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => {});

createInterface({ input: process.stdin })
  .on("line", (line) => {
    const pid = Number(line.slice(1));
    if (line.startsWith("+")) pids.add(pid);
    else pids.delete(pid);
  })
  .on("close", () => {
    for (const pid of pids) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // it has ended already
      }
    }
    // A process that was just killed may have a file open for a moment.
    if (folder !== "") rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    process.exit(0);
  });
