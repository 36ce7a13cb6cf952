import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Random, randomInteger } from "@mosaik/primitives";
import { freePort, type ProcessReaper } from "@mosaik/testing/processes";
import { processEnv } from "../../../../tooling/scripts/processes/env.ts";
import { Journal } from "../../../store/src/simulation/journal.ts";
import type { Role } from "../../../store/src/simulation/program.ts";
import {
  type Heartbeat,
  type Launch,
  type Line,
  machineMs,
  type Order,
  type Part,
} from "./messages.ts";

/** The time in which anything must work again, in milliseconds. It is many times what a quiet machine needs. */
const patienceMs = 120_000;

/** Data nodes and clients in real processes on this machine, and the journal of what the clients saw. */
export class Cluster {
  readonly folder: string;
  readonly random: Random;
  readonly reaper: ProcessReaper;
  readonly journal: Journal = new Journal();
  /** What all processes have in common. */
  readonly shared: Pick<Launch, "network" | "secret" | "journal" | "originMs" | "planted">;
  /** The time of the wall clock at which the checker's time is zero. */
  readonly epochMs: number = Date.now();
  /** The machines that belong to the deployment, whether their processes run or not. */
  hosts: Host[] = [];
  /** Whether clients that start should write. */
  isWriting = false;
  readonly #ports = new Set<number>();
  readonly #journalFile: number;
  /** The start of a line of the journal whose end was not read yet. */
  #partial = "";
  #hostCount = 0;
  #clientCount = 0;
  #apart: ReadonlySet<Host> = new Set();

  constructor(folder: string, random: Random, reaper: ProcessReaper, planted: string | undefined) {
    this.folder = folder;
    this.random = random;
    this.reaper = reaper;
    const secret = randomBytes(32).toString("hex");
    const journal = join(folder, "journal");
    this.shared = { network: "soak", secret, journal, originMs: machineMs(), planted };
    this.#journalFile = openSync(journal, "a+");
  }

  /** The checker's time, in milliseconds. */
  get now(): number {
    return machineMs() - this.shared.originMs;
  }

  get dataNodes(): Host[] {
    return this.hosts.filter(({ part }) => part.kind === "data node");
  }

  get clients(): Host[] {
    return this.hosts.filter(({ part }) => part.kind === "clients");
  }

  get seeds(): string[] {
    return this.dataNodes.map(({ ports }) => `127.0.0.1:${ports[0]}`);
  }

  /** The leader with the highest term, or any data node if there is none. */
  get leader(): Host {
    const leaders = this.dataNodes.filter(({ status }) => status?.role === "leader");
    leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0));
    return leaders[0] ?? this.pick(this.dataNodes);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[randomInteger(this.random, 0, items.length - 1)] as Item; // never asked of an empty list
  }

  /** Adds a machine for a data node, without starting it. */
  async addDataNode(founders: number): Promise<Host> {
    const name = `data-${this.#hostCount++}`;
    const [port, dir] = [await this.#newPort(), join(this.folder, `disk-of-${name}`)];
    return this.#add(name, { kind: "data node", port, dir, founders });
  }

  /** Adds a machine with one client for each list of roles, without starting it. */
  async addClients(rolesOfEach: readonly (readonly Role[])[]): Promise<Host> {
    const clients = [];
    for (const roles of rolesOfEach)
      clients.push({ number: this.#clientCount++, port: await this.#newPort(), roles });
    return this.#add(`clients-${this.#hostCount++}`, { kind: "clients", clients });
  }

  /** Takes a machine out of the deployment for good. */
  async remove(host: Host, how: "close" | "kill"): Promise<void> {
    this.hosts = this.hosts.filter((other) => other !== host);
    await host.stop(how);
  }

  /** Cuts some machines off from all others. An empty list heals the network. */
  partition(apart: readonly Host[]): void {
    this.#apart = new Set(apart);
    for (const host of this.hosts) host.tell({ kind: "block", ports: this.blockedFor(host) });
  }

  blockedFor(host: Host): number[] {
    const beyond = this.hosts.filter((other) => this.#apart.has(other) !== this.#apart.has(host));
    return beyond.flatMap(({ ports }) => ports);
  }

  /** Lets the clients write, or waits until their last writes have ended. */
  async setWriting(isWriting: boolean): Promise<void> {
    this.isWriting = isWriting;
    for (const host of this.clients) host.tell({ kind: isWriting ? "write" : "rest" });
    const since = this.now;
    await this.expect(`all clients ${isWriting ? "write" : "rest"}`, () =>
      this.clients.every(
        ({ heartbeat }) => heartbeat?.isWriting === isWriting && heartbeat.at > since,
      ),
    );
  }

  /** Waits until all data nodes run in one instance, and each says that another may be stopped, as `/readyz` does. */
  async settle(): Promise<void> {
    // The others need a moment to notice what has just been done to one of them.
    const since = this.now + 300;
    await this.expect("the data nodes have settled", () => {
      const instance = this.leader.status?.instance;
      return this.dataNodes.every(
        ({ status, heartbeat }) =>
          status?.settled && status.instance === instance && (heartbeat?.at ?? 0) > since,
      );
    });
  }

  /** Waits until a condition holds. Throws if that takes too long, or if a process has ended by itself. */
  async expect(what: string, holds: () => boolean): Promise<void> {
    const endMs = this.now + patienceMs;
    for (this.readJournal(); !holds(); this.readJournal()) {
      const failure = this.hosts.find((host) => host.failure !== undefined)?.failure;
      if (failure !== undefined) throw new Error(failure);
      if (this.now > endMs) {
        const states = this.dataNodes.map(
          ({ name, status }) => `${name}: ${JSON.stringify(status)}`,
        );
        throw new Error(
          `after ${patienceMs} ms it is still not true that ${what}\n${states.join("\n")}`,
        );
      }
      await sleep(100);
    }
  }

  /** Takes the new lines of the journal's file. */
  readJournal(): void {
    const lines = (this.#partial + readFileSync(this.#journalFile, "utf8")).split("\n");
    this.#partial = lines.pop() ?? "";
    for (const text of lines) {
      const line: Line = JSON.parse(text);
      if (line.kind === "stall") this.journal.pauses.push(line);
      else this.journal.take(line);
    }
  }

  /** Kills all processes. */
  async close(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop("kill")));
    closeSync(this.#journalFile);
  }

  #add(name: string, part: Part): Host {
    const host = new Host(this, name, part);
    this.hosts.push(host);
    return host;
  }

  async #newPort(): Promise<number> {
    const port = await freePort();
    if (this.#ports.has(port)) return this.#newPort();
    this.#ports.add(port);
    return port;
  }
}

/** A machine, whose ports and disk outlive its processes. */
export class Host {
  readonly name: string;
  readonly part: Part;
  /** The latest word of its present process. */
  heartbeat: Heartbeat | undefined;
  /** Set if its process has ended by itself. */
  failure: string | undefined;
  readonly #cluster: Cluster;
  #child: ChildProcess | undefined;
  #lives = 0;

  constructor(cluster: Cluster, name: string, part: Part) {
    this.#cluster = cluster;
    this.name = name;
    this.part = part;
  }

  get status(): Heartbeat["dataNode"] {
    return this.heartbeat?.dataNode;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get dir(): string {
    if (this.part.kind === "clients") throw new Error(`${this.name} has no disk`);
    return this.part.dir;
  }

  /** The file that has the output of its processes. */
  get output(): string {
    return join(this.#cluster.folder, `output-of-${this.name}`);
  }

  get ports(): number[] {
    return (this.part.kind === "clients" ? this.part.clients : [this.part]).map(({ port }) => port);
  }

  /** Starts its process, and resolves once its nodes exist or it has ended. */
  async start(): Promise<void> {
    const cluster = this.#cluster;
    const launch: Launch = {
      ...cluster.shared,
      ...this.part,
      seeds: cluster.seeds,
      blocked: cluster.blockedFor(this),
      life: ++this.#lives,
      seed: randomInteger(cluster.random, 0, 2 ** 31),
    };
    const output = openSync(this.output, "a");
    const child = fork(join(import.meta.dirname, "launch.ts"), [JSON.stringify(launch)], {
      execArgv: ["--conditions=mosaik-source"],
      env: {
        NODE_COMPILE_CACHE: processEnv["NODE_COMPILE_CACHE"],
        ...process.env,
      },
      stdio: ["ignore", output, output, "ipc"],
    });
    closeSync(output);
    this.#child = child;
    cluster.reaper.add(child.pid ?? 0);
    child.on("message", (heartbeat: Heartbeat) => {
      if (this.#child === child) this.heartbeat = heartbeat;
    });
    child.once("exit", (code, signal) => {
      cluster.reaper.remove(child.pid ?? 0);
      if (this.#child !== child) return;
      this.#child = undefined;
      this.failure = `${this.name} ended by itself: ${signal ?? code}`;
    });
    await Promise.race([once(child, "message"), once(child, "exit")]);
    if (cluster.isWriting) this.tell({ kind: "write" });
  }

  /** Ends its process with SIGTERM or SIGKILL. Throws if it does not close. */
  async stop(how: "close" | "kill"): Promise<void> {
    const cluster = this.#cluster;
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    this.heartbeat = undefined;
    const exited = once(child, "exit");
    child.kill(how === "kill" ? "SIGKILL" : "SIGTERM");
    const killedAt = cluster.now;
    const timer = setTimeout(() => child.kill("SIGKILL"), patienceMs);
    const [code, signal] = await exited;
    clearTimeout(timer);
    cluster.readJournal();
    for (const number of this.clientNumbers)
      cluster.journal.exited(number, how === "kill" ? killedAt : cluster.now, how === "kill");
    if (how === "close" && code !== 0)
      throw new Error(`${this.name} did not close: ${signal ?? code}`);
  }

  /** Stops its process with SIGSTOP for some time. Clients report the pause themselves, as they do any other stall. */
  async pause(ms: number): Promise<void> {
    const child = this.#child;
    child?.kill("SIGSTOP");
    await sleep(ms);
    child?.kill("SIGCONT");
    const resumedAt = this.#cluster.now;
    await this.#cluster.expect(
      `${this.name} runs again`,
      () => (this.heartbeat?.at ?? 0) > resumedAt + 100,
    );
  }

  tell(order: Order): void {
    this.#child?.send(order, () => {}); // it fails only if the process has ended, which is noticed anyway
  }

  get clientNumbers(): number[] {
    return this.part.kind === "clients" ? this.part.clients.map(({ number }) => number) : [];
  }
}
