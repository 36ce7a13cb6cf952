import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { parseEnv, promisify } from "node:util";
import { createProcessReaper, freePort } from "@mosaik/testing/internal/processes";
import { expect } from "vitest";
import { oldestNode } from "../../scripts/processes/runtimes.ts";
import { type Role, readWorkload, type Workload } from "./manifests.ts";

/** One process of the backend, with the part that a pod would play. */
export interface Pod {
  readonly name: string;
  readonly role: Role;
  /** The port of the HTTP API, or the port on which a data node listens. */
  readonly port: number;
  readonly healthPort: number;
  /** The running process, if there is one. */
  child?: ChildProcess | undefined;
}

/** A line that a process has logged. */
export interface LogLine {
  readonly pod: string;
  readonly text: string;
}

/**
 * Runs a backend project on the oldest Node.js, with the commands, variables, replicas and grace periods of its Kubernetes
 * manifests and the keys of its `.env`. Only addresses and folders are replaced.
 */
export class Deployment implements AsyncDisposable {
  readonly pods: Pod[] = [];
  readonly log: LogLine[] = [];
  readonly #project: string;
  readonly #variables: Readonly<Record<string, string>>;
  readonly #workloads: Readonly<Record<Role, Workload>>;
  readonly #reaper = createProcessReaper("the backend template");

  /** @param variables - Further variables for all processes. */
  constructor(project: string, variables: Readonly<Record<string, string>>) {
    this.#project = project;
    this.#variables = variables;
    const read = (role: Role): Workload => readWorkload(project, role);
    this.#workloads = { api: read("api"), worker: read("worker"), data: read("data") };
  }

  /** Starts the data nodes and then all others, and waits until they are ready. */
  async startAll(): Promise<void> {
    for (const role of ["data", "worker", "api"] as const) {
      for (let n = 0; n < this.#workloads[role].replicas; n++) {
        const [port, healthPort] = [await freePort(), await freePort()];
        this.pods.push({ name: `${role}-${n}`, role, port, healthPort });
      }
    }
    await Promise.all(this.of("data").map((pod) => this.start(pod)));
    await Promise.all([...this.of("worker"), ...this.of("api")].map((pod) => this.start(pod)));
  }

  of(role: Role): Pod[] {
    return this.pods.filter((pod) => pod.role === role);
  }

  /** Starts a pod's process and waits until it is ready. */
  async start(pod: Pod): Promise<void> {
    const [command = "", ...args] = this.#workloads[pod.role].container.command.map((word) =>
      word
        .replace("=/data/", `=data/${pod.name}/`)
        .replace("0.0.0.0:4180", `127.0.0.1:${pod.port}`),
    );
    if (pod.role === "data") args.push(`--tag=name=${pod.name}`);
    const env = {
      ...this.#environment(pod.role),
      PORT: String(pod.port),
      MOSAIK_HEALTH: `127.0.0.1:${pod.healthPort}`,
      MOSAIK_METRICS: "127.0.0.1:0",
    };
    const child = spawn(command, args, { cwd: this.#project, env });
    await once(child, "spawn");
    const { pid = 0 } = child;
    pod.child = child;
    this.#reaper.add(pid);
    child.once("exit", () => this.#reaper.remove(pid));
    for (const output of [child.stdout, child.stderr]) {
      createInterface(output).on("line", (text) => this.log.push({ pod: pod.name, text }));
    }
    const message = `${pod.name} is ready`;
    await expect
      .poll(() => this.isReady(pod), { message, timeout: 120_000, interval: 200 })
      .toBe(true);
  }

  /** Sends a signal and waits for the exit code. As in Kubernetes, SIGKILL follows after the grace period. */
  async stop(pod: Pod, signal: "SIGTERM" | "SIGKILL"): Promise<number | null> {
    const { child } = pod;
    if (child?.exitCode !== null) throw new Error(`${pod.name} has ended by itself`);
    const killer = setTimeout(() => child.kill("SIGKILL"), this.#workloads[pod.role].graceMs);
    child.kill(signal);
    const [code] = await once(child, "close");
    clearTimeout(killer);
    pod.child = undefined;
    return code;
  }

  /** Asks a pod's readiness probe. */
  async isReady(pod: Pod): Promise<boolean> {
    const { path } = this.#workloads[pod.role].container.readinessProbe.httpGet;
    try {
      const response = await fetch(`http://127.0.0.1:${pod.healthPort}${path}`);
      await response.text();
      return response.ok;
    } catch {
      return false; // it does not listen
    }
  }

  /** Runs `mosaik` as `kubectl exec` would in a data node, and parses its output. */
  async mosaik<Output>(...args: readonly string[]): Promise<Output> {
    const options = { cwd: this.#project, env: this.#environment("data") };
    const { stdout } = await promisify(execFile)("mosaik", [...args, "--json"], options);
    return JSON.parse(stdout);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#reaper.close();
  }

  #environment(role: Role): NodeJS.ProcessEnv {
    const bin = join(this.#project, "node_modules", ".bin");
    const seeds = this.of("data").map(({ port }) => `127.0.0.1:${port}`);
    return {
      PATH: [bin, dirname(oldestNode()), process.env["PATH"]].join(delimiter),
      HOME: this.#project,
      NODE_COMPILE_CACHE: join(this.#project, "node_modules", ".cache"), // for quicker restarts
      ...parseEnv(readFileSync(join(this.#project, ".env"), "utf8")),
      ...this.#workloads[role].env,
      MOSAIK_SEED: seeds.join(","),
      ...this.#variables,
    };
  }
}
