import { type ChildProcess, fork } from "node:child_process";
import { Console } from "node:console";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, createWriteStream, openSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { withSources } from "@mosaik/simulator/plant";
import { freePort, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, isMosaikError, type Node } from "mosaik";
import { processEnv } from "../../../../tooling/scripts/processes/env.ts";
import { Journal } from "../../../store/test/simulation/journal.ts";
import { GrowingFile } from "./growing-file.ts";
import {
  type ClientRole,
  type FloodName,
  type Heartbeat,
  type Launch,
  type Line,
  machineMs,
  type Order,
  type Part,
  type Replica,
} from "./messages.ts";
import { buildUndoLibrary, Disk } from "./power/disk.ts";
import { present, type Release } from "./release.ts";
import type { Model } from "./workloads/workload.ts";

/** The time in which anything must work again, in milliseconds. It is many times what a quiet machine needs. */
const patienceMs = 300_000;

/** What a story asks of its cluster. */
export interface Setup {
  /** The key spaces, which all data nodes serve. The first is `"default"`. */
  readonly spaces: readonly string[];
  /** Whether the data nodes get a {@link Disk}, which needs Linux and a C compiler. */
  readonly canLosePower: boolean;
  /** Whether the data nodes also run a stream and a state machine, whose pauses can be measured. Default: false. */
  readonly hasPulse?: boolean;
  /** Matches what no process may log, beside the reports of bugs. */
  readonly forbiddenOutput?: RegExp;
}

/** Data nodes and clients in real processes on this machine, and the journal of what the clients saw. */
export class Cluster {
  readonly folder: string;
  readonly random: Random;
  readonly reaper: ProcessReaper;
  readonly journal: Journal = new Journal();
  /** What all processes have in common. */
  readonly shared: Pick<Launch, "network" | "secret" | "journal" | "originMs">;
  /** The release that a new machine has. */
  readonly release: Release;
  readonly spaces: readonly string[];
  /** They get every line of the journal. */
  readonly models: Model[] = [];
  /** How often each thing has happened. */
  readonly counts: Map<string, number> = new Map();
  /** The machines that belong to the deployment, whether their processes run or not. */
  hosts: Host[] = [];
  /** Whether clients that start should write. */
  isWriting = false;
  readonly #journalFile: GrowingFile;
  readonly #forbiddenOutput: RegExp | undefined;
  readonly #hasPulse: boolean;
  readonly #undoLibrary: string | undefined;
  /** Where the clients in this process log. */
  readonly #log: Console;
  readonly #closing = new AbortController();
  #readAt = 0;
  #hostCount = 0;
  #clientCount = 0;
  #apart: ReadonlySet<Host> = new Set();

  constructor(
    folder: string,
    random: Random,
    reaper: ProcessReaper,
    setup: Setup,
    release: Release,
  ) {
    this.folder = folder;
    this.random = random;
    this.reaper = reaper;
    const secret = randomBytes(32).toString("hex");
    const journal = join(folder, "journal");
    this.shared = { network: "soak", secret, journal, originMs: machineMs() };
    this.release = release;
    this.spaces = setup.spaces;
    this.#log = new Console(createWriteStream(join(folder, "output-of-checker")));
    this.#journalFile = new GrowingFile(journal);
    this.#forbiddenOutput = setup.forbiddenOutput;
    this.#hasPulse = setup.hasPulse ?? false;
    this.#undoLibrary = setup.canLosePower ? buildUndoLibrary(folder) : undefined;
  }

  /** Aborts when the run is over. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** The time of the wall clock at which the checker's time was zero. */
  get epochMs(): number {
    return Date.now() - this.now;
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

  /** The leader of a space with the highest term, or any data node if there is none. */
  leaderOf(space: string): Host {
    const termOf = ({ status }: Host): number => status?.holds[space]?.leads?.term ?? 0;
    const leaders = this.dataNodes.filter((host) => termOf(host) > 0);
    return leaders.sort((a, b) => termOf(b) - termOf(a))[0] ?? this.pick(this.dataNodes);
  }

  holdersOf(space: string): Host[] {
    return this.dataNodes.filter(({ status }) => status?.holds[space] !== undefined);
  }

  /** The numbers of the clients that have a role. */
  playing(role: ClientRole): number[] {
    return this.hosts
      .flatMap(({ part }) => (part.kind === "clients" ? part.clients : []))
      .filter(({ roles }) => roles.includes(role))
      .map(({ number }) => number);
  }

  count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times);
  }

  /** Creates a client in this process, where no fault hits it. */
  connect(): Promise<Node> {
    const { network, secret } = this.shared;
    return createNode({ network, secret, seeds: this.seeds, listen: [], log: this.#log });
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[randomInteger(this.random, 0, items.length - 1)] as Item; // never asked of an empty list
  }

  /** Adds a machine for a data node, without starting it. */
  async addDataNode(founders: number): Promise<Host> {
    const name = `data-${this.#hostCount++}`;
    const [port, dir] = [await freePort(), join(this.folder, `disk-of-${name}`)];
    const disk = this.#undoLibrary === undefined ? undefined : new Disk(dir, this.#undoLibrary);
    return this.#add(
      name,
      { kind: "data node", port, dir, founders, spaces: this.spaces, hasPulse: this.#hasPulse },
      disk,
    );
  }

  /** Adds a machine with one client for each list of roles, without starting it. */
  async addClients(rolesOfEach: readonly (readonly ClientRole[])[]): Promise<Host> {
    const clients = [];
    for (const roles of rolesOfEach)
      clients.push({ number: this.#clientCount++, port: await freePort(), roles });
    return this.#add(`clients-${this.#hostCount++}`, { kind: "clients", clients });
  }

  /** Adds a machine with a greedy client, without starting it. */
  addGreedyClient(flood: FloodName): Host {
    return this.#add(`greedy-${this.#hostCount++}`, { kind: "greedy client", flood });
  }

  /** Takes a machine out of the deployment for good. */
  async remove(host: Host, how: "close" | "kill"): Promise<void> {
    this.hosts = this.hosts.filter((other) => other !== host);
    await host.stop(how);
    this.#readOutput(host);
    host.output.close();
  }

  /** Waits until the other data nodes have taken the replicas of one. The order is repeated, because faults fail it. */
  drain(host: Host): Promise<void> {
    return this.expect(`${host.name} has left`, () => {
      host.tell({ kind: "leave" });
      return host.status?.hasLeft === true;
    });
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

  /** Waits until each space has as many replicas as it can, in one instance, and each data node says that another may be stopped. */
  async settle(): Promise<void> {
    // The others need a moment to notice what has just been done to one of them.
    const since = this.now + 300;
    const isSettled = ({ status, heartbeat }: Host) =>
      status?.settled && (heartbeat?.at ?? 0) > since;
    const isWhole = (space: string): boolean => {
      const { leads, instance } = this.leaderOf(space).status?.holds[space] ?? {};
      if (leads === undefined || leads.voters < Math.min(leads.target, this.dataNodes.length))
        return false;
      return this.holdersOf(space).every(
        ({ status }) => status?.holds[space]?.instance === instance,
      );
    };
    await this.expect(
      "the data nodes have settled",
      () => this.dataNodes.every(isSettled) && this.spaces.every(isWhole),
    );
  }

  /** Waits until a condition holds. Throws if that takes too long, if a process has ended by itself, or after a violation. */
  async expect(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = this.now + patienceMs;
    for (;;) {
      this.readReports();
      const failure = this.hosts.find((host) => host.failure !== undefined)?.failure;
      if (failure !== undefined) throw new Error(failure);
      if (this.journal.violations.length > 0) throw new Error("a violation has ended the run");
      if (await holds()) return;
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

  /** Repeats a call for as long as it fails in a way that faults or a busy machine explain. */
  async insist<Result>(
    call: () => Promise<Result>,
    isExpected = (error: unknown): boolean =>
      isMosaikError(error) && (error.retryable || error.code === "UNKNOWN_OUTCOME"),
  ): Promise<Result> {
    for (const endMs = this.now + patienceMs; ; await sleep(500)) {
      try {
        return await call();
      } catch (error) {
        const isOver = this.now > endMs || this.journal.violations.length > 0;
        if (isOver || !isExpected(error)) throw error;
      }
    }
  }

  /** Reads all items of something, and begins again if that fails. */
  collect<Item>(read: () => AsyncIterable<Item>): Promise<Item[]> {
    return this.insist(async () => {
      const items: Item[] = [];
      for await (const item of read()) items.push(item);
      return items;
    });
  }

  /** Takes the new lines of the journal's file, and of the output of the processes. */
  readReports(): void {
    const readAt = this.now;
    for (const text of this.#journalFile.newLines()) {
      const line: Line = JSON.parse(text);
      for (const model of this.models) model.take(line);
      switch (line.kind) {
        case "stall":
          this.journal.pauses.push(line);
          break;
        case "count":
          this.count(line.what, line.times);
          break;
        case "append":
        case "event":
        case "function":
        case "step":
        case "effect":
        case "pulse":
          break;
        default:
          if (line.kind === "held") this.count(line.name);
          this.journal.take(line);
      }
    }
    for (const host of this.hosts) this.#readOutput(host);
    this.#readAt = readAt;
  }

  #readOutput({ name, output, clientNumbers }: Host): void {
    for (const line of output.newLines()) {
      if (/please report|machine threw/.test(line) || this.#forbiddenOutput?.test(line))
        this.journal.violations.push(`${name} has logged: ${line}`);
      // The warning was logged at some time since the reports were last read.
      if (line.includes("could not be recorded")) {
        const period = { from: this.#readAt, to: this.now };
        for (const process of clientNumbers) this.journal.unrecorded.push({ process, ...period });
      }
    }
  }

  /** Kills all processes. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.hosts.map((host) => this.remove(host, "kill")));
    this.#journalFile.close();
  }

  #add(name: string, part: Part, disk?: Disk): Host {
    const host = new Host(this, name, part, disk);
    this.hosts.push(host);
    this.partition([...this.#apart]); // those that are cut off must not reach the new machine
    return host;
  }
}

/** A machine, whose ports and disk outlive its processes. */
export class Host {
  readonly name: string;
  readonly part: Part;
  /** What its process loads when it starts. */
  release: Release;
  /** The latest word of its present process. */
  heartbeat: Heartbeat | undefined;
  /** Set if its process has ended by itself. */
  failure: string | undefined;
  /** What its processes have printed. */
  readonly output: GrowingFile;
  readonly #cluster: Cluster;
  readonly #disk: Disk | undefined;
  /** Set while its process is meant to die, and called when it has. */
  #died: (() => void) | undefined;
  #child: ChildProcess | undefined;
  #lives = 0;

  constructor(cluster: Cluster, name: string, part: Part, disk?: Disk) {
    this.output = new GrowingFile(join(cluster.folder, `output-of-${name}`));
    this.#disk = disk;
    this.#cluster = cluster;
    this.name = name;
    this.part = part;
    this.release = cluster.release;
  }

  get status(): Heartbeat["dataNode"] {
    return this.heartbeat?.dataNode;
  }

  /** Its replica of the default space. */
  get replica(): Replica | undefined {
    return this.status?.holds["default"];
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get dir(): string {
    if (this.part.kind !== "data node") throw new Error(`${this.name} has no disk`);
    return this.part.dir;
  }

  get disk(): Disk {
    if (this.#disk === undefined) throw new Error(`${this.name} cannot lose power`);
    return this.#disk;
  }

  get ports(): number[] {
    if (this.part.kind === "greedy client") return [];
    return (this.part.kind === "clients" ? this.part.clients : [this.part]).map(({ port }) => port);
  }

  /** Starts its process, and resolves once its nodes exist or it has ended. */
  async start(): Promise<void> {
    const cluster = this.#cluster;
    const launch: Launch = {
      ...cluster.shared,
      ...this.part,
      release: this.release,
      seeds: cluster.seeds,
      blocked: cluster.blockedFor(this),
      life: ++this.#lives,
      seed: randomInteger(cluster.random, 0, 2 ** 31),
    };
    const output = openSync(this.output.path, "a");
    const child = fork(join(import.meta.dirname, "launch.ts"), [JSON.stringify(launch)], {
      execArgv: this.release.isPacked ? [] : ["--conditions=mosaik-source"],
      env: {
        NODE_COMPILE_CACHE: processEnv["NODE_COMPILE_CACHE"],
        ...(this.release === present ? process.env : withSources()),
        ...this.#disk?.env,
      },
      stdio: ["ignore", output, output, "ipc"],
    });
    closeSync(output);
    this.#child = child;
    this.#died = undefined;
    cluster.reaper.add(child.pid ?? 0);
    child.on("message", (heartbeat: Heartbeat) => {
      if (this.#child === child) this.heartbeat = heartbeat;
    });
    child.once("exit", (code, signal) => {
      cluster.reaper.remove(child.pid ?? 0);
      if (this.#child !== child) return;
      this.#child = undefined;
      this.heartbeat = undefined;
      if (this.#died !== undefined && signal === "SIGKILL") this.#died();
      else this.failure = `${this.name} ended by itself: ${signal ?? code}`;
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
    cluster.readReports();
    for (const number of this.clientNumbers)
      cluster.journal.exited(number, how === "kill" ? killedAt : cluster.now, how === "kill");
    if (how === "close" && code !== 0)
      throw new Error(`${this.name} did not close: ${signal ?? code}`);
  }

  /** Resolves when its process has died in the middle of a sync. See {@link Disk.dieInSyncOf}. */
  dieInSyncOf(pattern: string): Promise<void> {
    this.disk.dieInSyncOf(pattern);
    return new Promise((resolve) => {
      this.#died = resolve;
    });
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
