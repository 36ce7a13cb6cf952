import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { cp, mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { freePort, type ProcessReaper } from "@mosaik/testing/processes";
import { CollectionProcess, type WriteReturn } from "./collection-process.ts";
import type { ProcessInit } from "./messages.ts";
import {
  type CollectionName,
  collectionNames,
  countMissing,
  type Ranges,
  withNumber,
} from "./written.ts";

/** Time in which a deployment must become healthy, in milliseconds: many times the expected one. */
const healthyMsMax = 240_000;

/** A server, which keeps its address, key and disk when its process is replaced. */
interface Server {
  readonly number: number;
  readonly port: number;
  readonly secretKey: string;
  readonly directory: string;
  /** Number of processes so far. */
  starts: number;
  process: CollectionProcess | undefined;
}

/** A time without an acknowledged write to a collection. */
export interface Pause {
  readonly collection: CollectionName;
  readonly ms: number;
  readonly endedAtMs: number;
}

/** The way in which processes find each other at the start. */
export type Seeding = "each other" | "the first";

/** Servers that share two collections, the workers beside them, and every write that was acknowledged. */
export class Deployment {
  readonly #directory: string;
  readonly #reaper: ProcessReaper;
  readonly #secret = randomBytes(32).toString("hex");
  readonly #groupKey = randomBytes(32).toString("hex");
  readonly #workers = new Set<CollectionProcess>();
  readonly #acknowledged = new Map<CollectionName, Map<string, Ranges>>(
    collectionNames.map((collection) => [collection, new Map()]),
  );
  /** Times of the writes since the last call of `startClock`, by collection. */
  #times = new Map<CollectionName, number[]>();
  #servers: Server[] = [];
  #created = 0;

  constructor(directory: string, reaper: ProcessReaper) {
    this.#directory = directory;
    this.#reaper = reaper;
  }

  /** Numbers of its servers. */
  get servers(): readonly number[] {
    return this.#servers.map(({ number }) => number);
  }

  /** Starts new servers at the same time. */
  async add(count: number, seeding: Seeding = "each other"): Promise<void> {
    const added = await Promise.all(Array.from({ length: count }, () => this.#create()));
    this.#servers.push(...added);
    for (const server of added) this.#start(server, seeding);
  }

  /** Stops a server and starts it again on its disk. Returns the failures. */
  async restart(number: number, how: "clean" | "kill"): Promise<string | undefined> {
    const server = this.#server(number);
    const problem = server.process && (await this.#stop(server.process, how));
    this.#start(server);
    return problem;
  }

  /** Replaces the disk of a server by a copy that is some time old, as when a backup is restored. */
  async restoreDisk(number: number, ageMs: number): Promise<void> {
    const server = this.#server(number);
    const backup = `${server.directory}.backup`;
    await cp(server.directory, backup, { recursive: true });
    await pause(ageMs);
    await server.process?.kill();
    await rm(server.directory, { recursive: true });
    await rename(backup, server.directory);
    this.#start(server);
  }

  /** Damages a byte in the largest log on the disk of a server. */
  async damageDisk(number: number): Promise<void> {
    const server = this.#server(number);
    await server.process?.kill();
    const files = await readdir(server.directory, { recursive: true, withFileTypes: true });
    const logs = files.filter((file) => file.isFile() && file.name.startsWith("log-"));
    const sized = logs.map(({ parentPath, name }) => {
      const path = join(parentPath, name);
      return { path, content: readFileSync(path) };
    });
    const [log] = sized.sort((a, b) => b.content.byteLength - a.content.byteLength);
    if (log === undefined) throw new Error(`server ${number} has no log`);
    const at = 200; // in the first record: a damaged last one may never have been acknowledged
    log.content[at] = (log.content[at] ?? 0) ^ 0xff;
    writeFileSync(log.path, log.content);
    this.#start(server);
  }

  /** Runs a copy of a server, with its key and its disk, for some time beside it. */
  async cloneFor(number: number, ms: number): Promise<void> {
    const { directory, secretKey } = this.#server(number);
    const clone = await this.#create();
    await cp(directory, clone.directory, { recursive: true });
    const { port } = clone;
    const name = `clone-${clone.number}`;
    const init = { name, role: "server", port, secretKey, directory: clone.directory } as const;
    const process = this.#fork(init, this.#addresses());
    await pause(ms);
    await process.kill();
  }

  /** Starts another process on the disk of a server, which must refuse it. Answers the failure. */
  async shareDisk(number: number): Promise<string | undefined> {
    const { directory, secretKey } = this.#server(number);
    const init = { name: `second-${number}`, role: "server", secretKey, directory } as const;
    const process = this.#fork({ ...init, port: await freePort() }, this.#addresses());
    if (await process.endsWithin(30_000)) return undefined;
    await process.kill();
    return `two processes use the folder of server ${number}`;
  }

  /** Restarts a server with a wrong clock, which is set right after some time. */
  async stepClock(number: number, clockOffMs: number, afterMs: number): Promise<void> {
    const server = this.#server(number);
    await server.process?.kill();
    this.#start(server, "each other", clockOffMs);
    await pause(afterMs);
    server.process?.ask({ kind: "set-clock", offMs: 0 });
  }

  /** Leaves a server without space on its disk until it has noticed. Answers the failure. */
  async fillDisk(number: number): Promise<string | undefined> {
    const { process } = this.#server(number);
    process?.limitFiles(1_024);
    const until = performance.now() + 30_000;
    const isHalted = (): boolean => process?.health.get("durable")?.state === "halted";
    while (!isHalted() && performance.now() < until) await pause(20);
    const problem = isHalted()
      ? undefined
      : `server ${number} does not notice that its disk is full`;
    await pause(3_000);
    process?.limitFiles("unlimited");
    return problem;
  }

  /** Loses the disks of all servers but one, which then continues the collections. */
  async loseMajority(): Promise<void> {
    const [survivor, ...others] = this.#servers;
    await Promise.all(others.map(({ process }) => process?.kill()));
    for (const server of others) {
      await rm(server.directory, { recursive: true });
      await mkdir(server.directory);
      this.#start(server);
    }
    const until = performance.now() + healthyMsMax;
    const isStopped = (): boolean => survivor?.process?.health.get("durable")?.online === false;
    while (!isStopped() && performance.now() < until) await pause(20);
    survivor?.process?.ask({ kind: "recover" });
  }

  /** Forgets acknowledged writes that a recovery has announced as lost. Answers their number. */
  async forgetLost(): Promise<number | string> {
    const lost = await this.countLost();
    if (typeof lost === "string" || lost === 0) return lost;
    for (const collection of collectionNames) {
      const contents = await this.#servers[0]?.process?.contents(collection);
      if (typeof contents === "object") this.#acknowledged.set(collection, new Map(contents));
    }
    return lost;
  }

  #server(number: number): Server {
    const server = this.#servers.find((one) => one.number === number);
    if (server === undefined) throw new Error(`there is no server ${number}`);
    return server;
  }

  /** Removes servers at the same time, with their disks. Returns the failures. */
  async remove(numbers: readonly number[]): Promise<string | undefined> {
    const isRemoved = ({ number }: Server): boolean => numbers.includes(number);
    const removed = this.#servers.filter(isRemoved);
    this.#servers = this.#servers.filter((server) => !isRemoved(server));
    const problems = await Promise.all(
      removed.map(async ({ process, directory }) => {
        const problem = process && (await this.#stop(process, "clean"));
        await rm(directory, { recursive: true, force: true });
        return problem;
      }),
    );
    return problems.find((problem) => problem !== undefined);
  }

  /** Starts a worker that writes for some time and stops. Returns the failures. */
  async visit(workMs: number, how: "clean" | "kill"): Promise<string | undefined> {
    const { number, port, secretKey, directory } = await this.#create();
    const init = { name: `worker-${number}`, role: "worker", port, secretKey, directory } as const;
    const worker = this.#fork(init, this.#addresses());
    this.#workers.add(worker);
    const until = performance.now() + healthyMsMax;
    while (!worker.isOnline && performance.now() < until) await pause(20);
    const problem = worker.isOnline ? undefined : `${init.name} does not get online`;
    await pause(workMs);
    this.#workers.delete(worker);
    return problem ?? this.#stop(worker, how);
  }

  /**
   * Waits until every server is settled and each collection has one leader, of one instance. Answers what is
   * wrong where that takes too long.
   */
  async becomesHealthy(): Promise<string | undefined> {
    const until = performance.now() + healthyMsMax;
    for (;;) {
      const problem = this.#problem();
      if (problem === undefined || performance.now() > until) return problem;
      await pause(10);
    }
  }

  /** Number of acknowledged writes that a server does not have; a text if that is unknown. */
  async countLost(): Promise<number | string> {
    let lost = 0;
    for (const [collection, writers] of this.#acknowledged) {
      const expected = [...writers];
      for (const { process } of this.#servers) {
        const contents = await process?.contents(collection);
        if (typeof contents !== "object") return `${process?.init.name}: ${contents}`;
        const present = new Map(contents);
        const missing = expected.map(([writer, numbers]) =>
          countMissing(numbers, present.get(writer) ?? []),
        );
        lost = Math.max(
          lost,
          missing.reduce((sum, count) => sum + count, 0),
        );
      }
    }
    return lost;
  }

  /** Starts to measure the longest time without an acknowledged write. */
  startClock(): void {
    const now = Date.now();
    this.#times = new Map(collectionNames.map((collection) => [collection, [now]]));
  }

  /** The longest time since `startClock` in which no write to one of the collections was acknowledged. */
  longestPause(): Pause {
    const now = Date.now();
    let longest: Pause = { collection: "durable", ms: 0, endedAtMs: now };
    for (const [collection, times] of this.#times) {
      const sorted = [...times, now].sort((one, other) => one - other);
      for (const [at, endedAtMs] of sorted.entries()) {
        const ms = Math.round(endedAtMs - (sorted[at - 1] ?? endedAtMs));
        if (ms > longest.ms) longest = { collection, ms, endedAtMs };
      }
    }
    return longest;
  }

  /** Kills all processes. */
  async end(): Promise<void> {
    const processes = [...this.#workers, ...this.#servers.map(({ process }) => process)];
    await Promise.all(processes.map((process) => process?.kill()));
    this.#servers = [];
  }

  async #create(): Promise<Server> {
    const number = ++this.#created;
    const directory = join(this.#directory, `${number}`);
    await mkdir(directory, { recursive: true });
    const secretKey = randomBytes(32).toString("hex");
    return { number, directory, secretKey, port: await freePort(), starts: 0, process: undefined };
  }

  #addresses(): string[] {
    return this.#servers.map(({ port }) => `/ip4/127.0.0.1/tcp/${port}`);
  }

  #start(server: Server, seeding: Seeding = "each other", clockOffMs = 0): void {
    const { number, port, secretKey, directory } = server;
    const name = `server-${number}.${++server.starts}`;
    const addresses = this.#addresses();
    const own = this.#servers.indexOf(server);
    const seeds =
      seeding === "the first"
        ? addresses.slice(0, own === 0 ? 0 : 1)
        : addresses.filter((_, at) => at !== own);
    const init = { name, role: "server", port, secretKey, directory, clockOffMs } as const;
    server.process = this.#fork(init, seeds);
  }

  #fork(
    init: Omit<ProcessInit, "secret" | "groupKey" | "seeds">,
    seeds: readonly string[],
  ): CollectionProcess {
    const [secret, groupKey] = [this.#secret, this.#groupKey];
    return new CollectionProcess({ ...init, secret, groupKey, seeds }, this.#reaper, (written) =>
      this.#note(written),
    );
  }

  #note({ collection, writer, number, atMs }: WriteReturn): void {
    const writers = this.#acknowledged.get(collection);
    writers?.set(writer, withNumber(writers.get(writer) ?? [], number));
    this.#times.get(collection)?.push(atMs);
  }

  async #stop(process: CollectionProcess, how: "clean" | "kill"): Promise<string | undefined> {
    if (how === "kill") return void (await process.kill());
    return (await process.terminate()) ? undefined : `${process.init.name} does not close`;
  }

  #problem(): string | undefined {
    for (const collection of collectionNames) {
      let leaders = 0;
      for (const { number, process } of this.#servers) {
        const health = process?.health.get(collection);
        if (health?.settled !== true || health.conflicts.length > 0) {
          return `server ${number}, ${collection}: ${JSON.stringify(health)}`;
        }
        if (health.role === "leader") leaders++;
      }
      if (leaders !== 1) return `${leaders} leaders of the ${collection} collection`;
    }
    return undefined;
  }
}
