import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { ProcessReaper } from "@mosaik/testing/internal/processes";

/** V8 gives up to 128 MiB to young objects as soon as a process works, with whatever: here they get 16. */
const flags = ["--conditions=mosaik-source", "--expose-gc", "--max-semi-space-size=8"];

/** Starts the node of `flooded-node.ts` in a process of its own. */
export async function startFloodedNode(reaper: ProcessReaper) {
  const program = fileURLToPath(new URL("./flooded-node.ts", import.meta.url));
  const child = fork(program, [], { execArgv: flags });
  reaper.add(child.pid ?? 0);
  const [{ addresses }] = await once(child, "message");
  return {
    addresses: addresses as readonly string[], // sent by flooded-node.ts
    /** The memory of its process, after a garbage collection, and the number of its peers. */
    async look(): Promise<{ readonly bytes: number; readonly peers: number }> {
      child.send("look");
      return (await once(child, "message"))[0];
    },
  };
}
