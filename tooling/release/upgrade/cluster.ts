import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { freePort, type ProcessReaper } from "@mosaik/testing/internal/processes";
import type { MemberInit, Notice } from "./member.ts";
import type { Release } from "./releases.ts";

/**
 * How long a cluster may take to settle after a restart. This is many times what it should need.
 */
const settledMsMax = 120_000;
/** How long an acknowledged write may take to reach all members. */
const arrivalMsMax = 120_000;
/** How often the test measures whether the machine is stalling its processes. */
const tickMs = 10;
/** How long a member may take to close after SIGTERM. */
const closeMsMax = 20_000;

/** The longest pauses, ms, between two events that should never pause for long. */
export interface Pauses {
  /** Between two acknowledged writes of any member to one collection. */
  readonly writesMs: number;
  /** Between two items of one producer at one consumer. */
  readonly itemsMs: number;
  /** Between the stop of a member's process and the time when its successor's writes work. */
  readonly restartMs: number;
  /** The longest stall of this mostly idle process. Members may have been stalled for as long. */
  readonly stallMs: number;
}

const noPauses: Pauses = { writesMs: 0, itemsMs: 0, restartMs: 0, stallMs: 0 };

interface Member {
  readonly init: MemberInit;
  process: ChildProcess | undefined;
  isSettled: boolean;
  level: number;
  contents: ((collections: Contents) => void) | undefined;
}
type Contents = Extract<Notice, { kind: "contents" }>["collections"];
/** The numbers that were acknowledged to each writer, by collection. */
type Written = Map<string, Map<string, Set<number>>>;

/** True if a collection keeps only the last number of each writer. */
const hasLatestOnly = (to: string): boolean => to === "cell" || to === "view";

/** The end of what a member has logged: its file is removed with the processes. */
const logOf = ({ init }: Member): string => readFileSync(`${init.dir}.log`, "utf8").slice(-4_000);

/** Members in processes of their own, each of any release, and everything that was acknowledged to them. */
export class Cluster {
  readonly #folder: string;
  readonly #reaper: ProcessReaper;
  readonly #pauseMs: number;
  readonly #members: Member[] = [];
  readonly #written: Written = new Map();
  readonly #latest = new Map<string, number>();
  #pauses = { ...noPauses };

  /** @param pauseMs - Time between two writes of a member to a collection. */
  constructor(folder: string, reaper: ProcessReaper, pauseMs = 50) {
    this.#folder = folder;
    this.#reaper = reaper;
    this.#pauseMs = pauseMs;
    let lastMs = performance.now();
    setInterval(() => {
      const nowMs = performance.now();
      const stallMs = Math.round(nowMs - lastMs - tickMs);
      this.#pauses.stallMs = Math.max(this.#pauses.stallMs, stallMs);
      lastMs = nowMs;
    }, tickMs).unref();
  }

  /** Names of its members. */
  get names(): readonly string[] {
    return this.#members.map(({ init }) => init.name);
  }

  /** The feature level that each member last reported for its group (rule R20 of groups). */
  get levels(): readonly number[] {
    return this.#members.map(({ level }) => level);
  }

  /** The longest pauses since the last call. */
  takePauses(): Pauses {
    const pauses = this.#pauses;
    this.#pauses = { ...noPauses };
    return pauses;
  }

  /** Starts three members, which begin the groups together. */
  async begin(release: Release): Promise<void> {
    const ports = await Promise.all([freePort(), freePort(), freePort()]);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const secret = randomBytes(32).toString("hex");
    const groupKey = `mosaik-key:${randomBytes(32).toString("hex")}`;
    for (const [at, port] of ports.entries()) {
      const name = `member-${at + 1}`;
      const dir = join(this.#folder, name);
      mkdirSync(dir, { recursive: true });
      const init = { name, dir, port, seeds, secret, groupKey, pauseMs: this.#pauseMs };
      const member = { init, process: undefined, isSettled: false, level: 0, contents: undefined };
      this.#members.push(member);
      this.#start(member, release);
    }
    await this.#settled();
    this.takePauses();
  }

  /** Replaces the process of a member by one of another release, on the same folder. */
  async replace(name: string, release: Release): Promise<void> {
    const member = this.#members.find(({ init }) => init.name === name);
    if (member?.process === undefined) throw new Error(`${name} does not run`);
    const stoppedAt = performance.now();
    const ended = once(member.process, "exit");
    const late = setTimeout(() => member.process?.kill("SIGKILL"), closeMsMax);
    member.process.kill("SIGTERM");
    const [code] = await ended;
    clearTimeout(late);
    if (code !== 0) throw new Error(`${name} ended with ${code}: ${logOf(member)}`);
    this.#start(member, release);
    await this.#settled();
    const restartMs = Math.round(performance.now() - stoppedAt);
    this.#pauses.restartMs = Math.max(this.#pauses.restartMs, restartMs);
  }

  /**
   * Items that were acknowledged, or received by a consumer, and are missing at a member: a line for each collection.
   * Waits for what is still on its way.
   */
  async findLost(): Promise<readonly string[]> {
    const expected = structuredClone(this.#written);
    const until = performance.now() + arrivalMsMax;
    for (;;) {
      const lost = await Promise.all(
        this.#members.map((member) => this.#missing(member, expected)),
      );
      if (lost.flat().length === 0 || performance.now() > until) return lost.flat();
      await pause(100);
    }
  }

  async #missing(member: Member, expected: Written): Promise<string[]> {
    const { name } = member.init;
    const contents = await this.#contents(member);
    if (typeof contents === "string") return [`${name} cannot be read: ${contents}`];
    return [...expected].flatMap(([to, writers]) => {
      const items = new Set(contents[to]);
      const missing = [...writers].flatMap(([writer, numbers]): (number | string)[] => {
        if (!hasLatestOnly(to)) return [...numbers].filter((one) => !items.has(`${writer}:${one}`));
        const last = [...items].find((item) => item.startsWith(`${writer}:`))?.split(":")[1] ?? 0;
        return Math.max(...numbers) > Number(last) ? [writer] : [];
      });
      return missing.length === 0 ? [] : [`${name} lacks ${missing.length} items of "${to}"`];
    });
  }

  #start(member: Member, { program, execArgv }: Release): void {
    const { init } = member;
    const log = openSync(`${init.dir}.log`, "a");
    const child = fork(program, [JSON.stringify(init)], {
      execArgv: [...execArgv],
      env: { ...process.env, NODE_COMPILE_CACHE: join(this.#folder, "compiled") },
      stdio: ["ignore", log, log, "ipc"],
    });
    closeSync(log);
    const { pid = 0 } = child;
    this.#reaper.add(pid);
    member.process = child;
    member.isSettled = false;
    child.on("message", (notice: Notice) => this.#hear(member, notice));
    child.once("exit", () => {
      this.#reaper.remove(pid);
      member.isSettled = false;
      member.contents?.("its process ended");
    });
  }

  #hear(member: Member, notice: Notice): void {
    const { name } = member.init;
    switch (notice.kind) {
      case "status":
        member.isSettled = notice.isSettled;
        member.level = notice.level;
        return;
      case "written":
        this.#add(notice.to, name, notice.number);
        return this.#note("writesMs", notice.to, notice.at);
      case "received":
        this.#add("view", notice.from, notice.number);
        return this.#note("itemsMs", `${notice.from} to ${name}`, notice.at);
      case "contents":
        return member.contents?.(notice.collections);
      default:
        return notice satisfies never;
    }
  }

  #add(to: string, writer: string, number: number): void {
    const writers = this.#written.get(to) ?? new Map<string, Set<number>>();
    this.#written.set(to, writers.set(writer, (writers.get(writer) ?? new Set()).add(number)));
  }

  /** Notes an event of a kind. Notices of several processes come in another order than their events. */
  #note(what: "writesMs" | "itemsMs", of: string, at: number): void {
    const before = this.#latest.get(of) ?? at;
    this.#latest.set(of, Math.max(before, at));
    this.#pauses[what] = Math.max(this.#pauses[what], Math.round(at - before));
  }

  async #settled(): Promise<void> {
    const until = performance.now() + settledMsMax;
    while (!this.#members.every(({ isSettled }) => isSettled)) {
      const ended = this.#members.find(({ process }) => process?.exitCode !== null);
      const waiting = this.#members.filter(({ isSettled }) => !isSettled);
      const names = waiting.map(({ init }) => init.name).join(", ");
      if (ended) throw new Error(`${ended.init.name} ended: ${logOf(ended)}`);
      if (performance.now() > until) {
        throw new Error(`not settled: ${names}\n${waiting.map(logOf).join("\n")}`);
      }
      await pause(10);
    }
  }

  #contents(member: Member): Promise<Contents> {
    return new Promise((resolve) => {
      member.contents = resolve;
      member.process?.send("contents", () => {}); // where it fails, the process ends
    });
  }
}
