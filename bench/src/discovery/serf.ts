import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import {
  createProcessReaper,
  freePort,
  type ProcessReaper,
} from "@mosaik/testing/internal/processes";
import type { BenchOptions } from "../options.ts";
import { nowUs } from "../processes/clock.ts";
import type { Members } from "./members.ts";

const folder = fileURLToPath(new URL("../../node_modules/.cache/serf", import.meta.url));
const run = promisify(execFile);

/** Builds `serf` from its Go module, and reports its version to `met`. Returns its path, or `undefined` without Go. */
export function buildSerf(met: BenchOptions["met"]): string | undefined {
  const { status } = spawnSync("go", ["install", "github.com/hashicorp/serf/cmd/serf@latest"], {
    env: { ...process.env, GOBIN: folder },
    stdio: ["ignore", "ignore", "inherit"],
  });
  if (status !== 0) return undefined;
  const program = join(folder, "serf");
  const { stdout } = spawnSync("go", ["version", "-m", program], { encoding: "utf8" });
  met(`Serf ${/\tmod\t\S+\t(\S+)/.exec(stdout)?.[1]}`);
  return program;
}

/** An event of another agent in the log of one. */
type LoggedEvent = "Join" | "Update" | "Failed";

interface Agent {
  readonly child: ChildProcess;
  readonly rpc: string;
  /** The number of events of each kind, and the time of the last one. */
  readonly counts: Map<LoggedEvent, number>;
  lastUs: number;
}

/** Agents of Serf with their defaults. Their logs say when they learned of each other. */
export class SerfMembers implements Members {
  readonly #program: string;
  readonly #ports: readonly number[];
  readonly #reaper: ProcessReaper = createProcessReaper("bench discovery");
  readonly #agents: Agent[] = [];
  #heard: () => void = () => {};

  /** @param program - The path of `serf`. */
  static async create(program: string, count: number): Promise<SerfMembers> {
    const ports = await Promise.all(Array.from({ length: 2 * count }, freePort));
    return new SerfMembers(program, ports);
  }

  private constructor(program: string, ports: readonly number[]) {
    this.#program = program;
    this.#ports = ports;
  }

  get processIds(): readonly number[] {
    return this.#agents.map(({ child }) => child.pid ?? 0);
  }

  async load(): Promise<void> {}

  async start(): Promise<number> {
    const count = this.#ports.length / 2;
    this.#add(0);
    await this.#until("Join", 1, this.#agents);
    const startedUs = nowUs();
    for (let at = 1; at < count; at++) this.#add(at);
    return this.#since(startedUs, "Join", count, this.#agents);
  }

  async change(): Promise<number> {
    const [first, ...others] = this.#forget();
    const startedUs = nowUs();
    await run(this.#program, ["tags", "-set", "changed=yes", `-rpc-addr=${first?.rpc}`]);
    return this.#since(startedUs, "Update", 1, others);
  }

  async kill(): Promise<number> {
    const agents = this.#forget();
    const startedUs = nowUs();
    agents.at(-1)?.child.kill("SIGKILL");
    return this.#since(startedUs, "Failed", 1, agents.slice(0, -1));
  }

  async close(): Promise<void> {
    await this.#reaper.close();
  }

  #add(at: number): void {
    const [port, rpcPort] = this.#ports.slice(2 * at);
    const rpc = `127.0.0.1:${rpcPort}`;
    const bind = [`-node=n${at}`, `-bind=127.0.0.1:${port}`, `-rpc-addr=${rpc}`];
    const seeds = at === 0 ? [] : [`-join=127.0.0.1:${this.#ports[0]}`];
    const child = spawn(this.#program, ["agent", ...bind, ...seeds], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#reaper.add(child.pid ?? 0);
    const agent: Agent = { child, rpc, counts: new Map(), lastUs: 0 };
    this.#agents.push(agent);
    createInterface({ input: child.stdout }).on("line", (line) => {
      const event = /serf: EventMember(Join|Update|Failed)/.exec(line)?.[1] as LoggedEvent;
      if (event === undefined) return;
      agent.counts.set(event, (agent.counts.get(event) ?? 0) + 1);
      agent.lastUs = nowUs();
      this.#heard();
    });
  }

  /** Forgets the events so far. Returns all agents. */
  #forget(): readonly Agent[] {
    for (const { counts } of this.#agents) counts.clear();
    return this.#agents;
  }

  /** Waits until agents have logged so many events of a kind. */
  #until(event: LoggedEvent, count: number, agents: readonly Agent[]): Promise<void> {
    return new Promise((resolve) => {
      this.#heard = () => {
        if (agents.every(({ counts }) => (counts.get(event) ?? 0) >= count)) resolve();
      };
      this.#heard();
    });
  }

  async #since(
    startedUs: number,
    event: LoggedEvent,
    count: number,
    agents: readonly Agent[],
  ): Promise<number> {
    await this.#until(event, count, agents);
    return Math.round((Math.max(...agents.map(({ lastUs }) => lastUs)) - startedUs) / 1_000);
  }
}
