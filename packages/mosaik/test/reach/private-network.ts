import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type Host, Internet } from "./networks.ts";

/**
 * Starts a fifth node in a private network, which reaches its four neighbours before its public seed. Returns the
 * milliseconds from then until it has answered a call from outside.
 *
 * @throws if a program fails, or has not finished its step after `withinMs`.
 */
export async function callIntoPrivateNetwork(withinMs: number): Promise<number> {
  const internet = new Internet("IPv4");
  const programs: ChildProcess[] = [];
  const ended: Promise<unknown>[] = [];
  const start = async (host: Host, role: string, ...seeds: string[]): Promise<string> => {
    const file = join(import.meta.dirname, "private-network-host.ts");
    const command = [process.execPath, "--conditions=mosaik-source", file, role, ...seeds];
    const program = spawn("ip", ["netns", "exec", host, ...command], {
      stdio: ["ignore", "pipe", "inherit"],
      timeout: withinMs,
      killSignal: "SIGKILL",
    });
    programs.push(program);
    ended.push(once(program, "close"));
    for await (const line of createInterface({ input: program.stdout })) return line;
    throw new Error(`the program "${role}" has ended without a result`);
  };
  try {
    const outside = internet.publicHost();
    const [neighbours, server] = internet.privateNetwork();
    const farSeed = await start(outside, "seed");
    const nearSeeds = await start(neighbours, "neighbours", farSeed);
    const unblock = internet.block(server, outside);
    await start(server, "serve", ...nearSeeds.split(" "), farSeed);
    unblock();
    const from = performance.now();
    await start(internet.publicHost(), "call", farSeed);
    return Math.round(performance.now() - from);
  } finally {
    for (const program of programs) program.kill("SIGKILL");
    await Promise.all(ended);
    internet.close();
  }
}
