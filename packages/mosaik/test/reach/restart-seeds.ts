import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeOptions } from "../../src/index.ts";
import { type Host, Internet } from "./networks.ts";

const port = 4180;
const listen = [`0.0.0.0:${port}`];

/** How soon after an event everything has to work again, in milliseconds. */
export const healsWithinMs = 30_000;

/** The limit for starting programs, which depends on the machine more than on the nodes. */
export const startsWithinMs = 120_000;

/**
 * Restarts three seeds in turn, and then kills one. They keep the data, and relay for programs behind a
 * NAT, a published port and a firewall. Yields how long after each event all programs had called each
 * other, received each other's streams, and written.
 *
 * @throws if that takes more than 30 seconds.
 */
export async function* restartSeeds(): AsyncGenerator<{
  readonly event: string;
  readonly ms: number;
}> {
  const internet = new Internet("IPv4");
  const root = mkdtempSync(join(tmpdir(), "mosaik-restarts-"));
  const programs = new Programs();
  try {
    const hosts = ["seed-1", "seed-2", "seed-3"].map((name) => ({
      name,
      host: internet.hostBehindFirewall(port),
    }));
    const seeds = hosts.map(({ host }) => `${internet.addressOf(host)}:${port}`);
    const startSeed = (name: string, host: Host) =>
      programs.start(name, host, { seeds, listen, dir: join(root, name) });
    await Promise.all(hosts.map(({ name, host }) => startSeed(name, host)));
    await Promise.all([
      programs.start("nat", internet.hostBehindNat("symmetric"), { seeds }),
      programs.start("container", internet.hostBehindPublishedPort(port), { seeds, listen }),
      // It listens on a random port, which its firewall does not open.
      programs.start("firewall", internet.hostBehindFirewall(port), { seeds }),
    ]);
    const after = async (event: string, withinMs = healsWithinMs) => {
      const from = performance.now();
      await programs.exchange(["nat", "container", "firewall"], event, withinMs);
      return { event, ms: Math.round(performance.now() - from) };
    };

    yield await after("the programs have started", startsWithinMs);
    for (const { name, host } of hosts) {
      await programs.stop(name, "SIGTERM");
      await startSeed(name, host);
      yield await after(`${name} has restarted`);
    }
    await programs.stop("seed-1", "SIGKILL");
    yield await after("seed-1 was killed");
  } finally {
    await programs.close();
    internet.close();
    rmSync(root, { recursive: true });
  }
}

/** The running processes, by name. */
export class Programs {
  readonly #running = new Map<string, ChildProcess>();

  async start(
    name: string,
    host: Host,
    options: Pick<NodeOptions, "seeds" | "listen" | "dir">,
  ): Promise<void> {
    const file = join(import.meta.dirname, "restart-seeds-host.ts");
    const command = [
      process.execPath,
      "--conditions=mosaik-source",
      file,
      name,
      JSON.stringify(options),
    ];
    const program = spawn("ip", ["netns", "exec", host, ...command], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#running.set(name, program);
    program.once("exit", () => this.#running.delete(name));
    await once(program, "message", { signal: AbortSignal.timeout(startsWithinMs) });
  }

  async exchange(names: readonly string[], event: string, withinMs: number): Promise<void> {
    const signal = AbortSignal.timeout(withinMs);
    const answers = names.map((name) => {
      const program = this.#get(name);
      program.send(names);
      return once(program, "message", { signal }).catch((cause) => {
        throw new Error(`"${name}" does not work ${withinMs} ms after ${event}`, { cause });
      });
    });
    await Promise.all(answers);
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    const program = this.#get(name);
    program.kill(signal);
    await once(program, "exit", { signal: AbortSignal.timeout(startsWithinMs) });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.stop(name, "SIGKILL")));
  }

  #get(name: string): ChildProcess {
    const program = this.#running.get(name);
    if (program === undefined) throw new Error(`"${name}" has exited`);
    return program;
  }
}
