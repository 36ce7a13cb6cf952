import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { createProcessReaper, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { formatGroupKey, type GroupKey } from "mosaik";
import type { Role } from "../app/roles.ts";
import { type Command, keyVariable, Notice } from "./messages.ts";

/** A process of the cluster, as its supervisor knows it. */
export interface Member {
  readonly name: string;
  readonly role: Role;
  readonly pid: number;
  readonly state:
    | { readonly kind: "starting" }
    /** Its node is up, at an address, under an id. */
    | { readonly kind: "up"; readonly peer: string; readonly address: string }
    | { readonly kind: "ended"; readonly how: string };
  readonly paused: boolean;
  readonly partitioned: boolean;
  /** The last line that its program has printed. */
  readonly lastLine?: string;
}

/** A member whose node is up. */
export type RunningMember = Member & { readonly state: Extract<Member["state"], { kind: "up" }> };

/** Settings of a supervisor. */
export interface SupervisorInit {
  /** The program that each process runs. */
  readonly program: string;
  /** The network's name. */
  readonly network: string;
  /** The key of the aggregators' group. */
  readonly key: GroupKey;
  /** The level of the logs that processes write to their stderr. */
  readonly log: string;
  /** True if processes serve metrics for Prometheus. */
  readonly metrics: boolean;
  /** Called with the output of processes and the way they ended. */
  readonly say: (name: string, text: string) => void;
}

/**
 * A process that has not left after this many milliseconds hangs, and is killed. One that is still
 * starting has to finish that first, which takes many seconds on a busy machine.
 */
const leaveTimeoutMs = 30_000;

/** Starts, stops, kills and pauses the processes of a cluster. Does not see their messages to each other. */
export class Supervisor {
  readonly #init: SupervisorInit;
  readonly #reaper: ProcessReaper;
  /** The disks of the members, a folder each. */
  readonly #disks: string = mkdtempSync(join(tmpdir(), "mosaik-demo-"));
  readonly #members = new Map<string, Member>();
  readonly #children = new Map<string, ChildProcess>();
  readonly #pids: number[] = [];
  readonly #crashed: string[] = [];
  /** The one address that the others are given; the seed itself gets it back on its restart. */
  #seedAddress: string | undefined;
  #closing: Promise<void> | undefined;

  constructor(init: SupervisorInit) {
    this.#init = init;
    this.#reaper = createProcessReaper(init.network, this.#disks);
  }

  /** All members that were ever started, by name, the last process of each. */
  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** The members whose node is up. Without any role, it lists those of all roles. */
  running(...roles: readonly Role[]): RunningMember[] {
    return [...this.#members.values()].filter(
      (member): member is RunningMember =>
        member.state.kind === "up" && (roles.length === 0 || roles.includes(member.role)),
    );
  }

  /** Every process it ever started, its own helper included. */
  get pids(): readonly number[] {
    return [...this.#pids, this.#reaper.pid];
  }

  /** The names of the processes that exited with an error code, or hung when they should leave. */
  get crashed(): readonly string[] {
    return this.#crashed;
  }

  /** A name of a role that no member has had. */
  #nextName(role: Role): string {
    for (let number = 1; ; number++) {
      const name = role === "seed" && number === 1 ? role : `${role}-${number}`;
      if (!this.#members.has(name)) return name;
    }
  }

  /**
   * Starts a member, or a new process of one that ended, and waits until its node is up.
   *
   * @throws `Error` if it is already running, or ends before its node is up.
   */
  start(role: Role, name = this.#nextName(role)): Promise<RunningMember> {
    if (this.#closing !== undefined) throw new Error("the supervisor is closed");
    if (this.#children.has(name)) throw new Error(`${name} runs already`);
    const child = fork(this.#init.program, this.#arguments(role, name), {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: {
        // The first process leaves its compiled code there; the others, and those of the next demo, start sooner.
        NODE_COMPILE_CACHE: join(dirname(this.#init.program), "compiled"),
        ...process.env,
        [keyVariable]: formatGroupKey(this.#init.key),
      },
    });
    const pid = child.pid ?? 0;
    this.#reaper.add(pid);
    this.#pids.push(pid);
    this.#children.set(name, child);
    const marks = { paused: false, partitioned: false };
    this.#members.set(name, { name, role, pid, state: { kind: "starting" }, ...marks });
    for (const output of [child.stdout, child.stderr]) {
      if (output === null) continue;
      createInterface({ input: output }).on("line", (line) => {
        if (output === child.stdout) this.#change(name, { lastLine: line });
        this.#init.say(name, line);
      });
    }
    return this.#untilUp(child, name);
  }

  /** Kills a member, as a power failure would, and waits until it is gone. */
  kill(name: string): Promise<void> {
    return this.#end(name, (child) => child.kill("SIGKILL"));
  }

  /** Makes a member leave the network and end, and waits until it is gone. */
  #leave(name: string): Promise<void> {
    return this.#end(name, (child) => {
      this.resume(name);
      if (child.connected) child.send({ kind: "leave" } satisfies Command);
      const late = setTimeout(() => {
        this.#crashed.push(name);
        child.kill("SIGKILL");
      }, leaveTimeoutMs);
      child.once("exit", () => clearTimeout(late));
    });
  }

  /** Suspends a member's process until it is resumed. A process that is starting finishes that first. */
  pause(name: string): void {
    writeFileSync(this.#pauseFile(name), "");
    if (this.#send(name, { kind: "pause" })) this.#change(name, { paused: true });
  }

  /** Lets a paused member go on. */
  resume(name: string): void {
    rmSync(this.#pauseFile(name), { force: true });
    this.#change(name, { paused: false });
  }

  #pauseFile(name: string): string {
    return join(this.#disks, `${name}.paused`);
  }

  /** Cuts a member off from the network. */
  partition(name: string): void {
    if (this.#send(name, { kind: "partition" })) this.#change(name, { partitioned: true });
  }

  /** Ends the partition of a member. */
  heal(name: string): void {
    if (this.#send(name, { kind: "heal" })) this.#change(name, { partitioned: false });
  }

  /** Kills every process at once. */
  killAll(): void {
    for (const child of this.#children.values()) child.kill("SIGKILL");
  }

  /** Stops all nodes and waits until their processes have ended. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const leave = async (isDue: (role: Role) => boolean): Promise<void> => {
      const due = [...this.#members.values()].filter(({ role }) => isDue(role));
      await Promise.all(due.map(({ name }) => this.#leave(name)));
    };
    // The sources go first, because they hand over their last readings. The data nodes go last, because the others
    // still store their last results.
    await leave((role) => role === "sensor");
    await leave((role) => role !== "aggregator");
    await leave(() => true);
    await this.#reaper.close();
  }

  /** The command-line arguments of a node: the network, the seed, its tags. */
  #arguments(role: Role, name: string): string[] {
    const address = this.#seedAddress === undefined ? [] : [this.#seedAddress];
    const options = {
      "--network": [this.#init.network],
      "--listen": role === "seed" ? address : [],
      "--seed": role === "seed" ? [] : address,
      // An aggregator restarts as the same peer with its disk. The others are new peers after each restart.
      "--data": role === "aggregator" ? [join(this.#disks, name)] : [],
      "--tag": [role, `name=${name}`],
      "--pause-file": [this.#pauseFile(name)],
      "--log": [this.#init.log],
      "--metrics": this.#init.metrics ? ["127.0.0.1:0"] : [],
    };
    return Object.entries(options).flatMap(([option, values]) =>
      values.flatMap((value) => [option, value]),
    );
  }

  /** Follows a process; resolves once its node is up, and rejects if it ends before that. */
  #untilUp(child: ChildProcess, name: string): Promise<RunningMember> {
    return new Promise((resolve, reject) => {
      let reason = "";
      child.on("message", (message) => {
        const notice = Notice.parse(message);
        if (notice.kind === "failed") {
          reason = notice.reason;
          return;
        }
        const { peer, address } = notice;
        const state = { kind: "up", peer, address } as const;
        const member = this.#change(name, { state });
        if (member.role === "seed") this.#seedAddress = address;
        resolve({ ...member, state });
      });
      child.once("error", reject);
      child.once("exit", (code, signal) => {
        this.#reaper.remove(child.pid ?? 0);
        this.#children.delete(name);
        if (code !== null && code !== 0) this.#crashed.push(name);
        const how = signal ?? `code ${code}`;
        this.#change(name, { state: { kind: "ended", how }, paused: false, partitioned: false });
        this.#init.say(name, `ended (${how})`);
        reject(new Error(`${name} ended (${how}) before its node was up: ${reason}`));
      });
    });
  }

  #end(name: string, act: (child: ChildProcess) => void): Promise<void> {
    const child = this.#children.get(name);
    if (child === undefined) return Promise.resolve();
    return new Promise((resolve) => {
      child.once("exit", () => resolve());
      act(child);
    });
  }

  #send(name: string, command: Command): boolean {
    const child = this.#children.get(name);
    if (child?.connected !== true) return false;
    return child.send(command);
  }

  #change(name: string, change: Partial<Member>): Member {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`there is no ${name}`);
    const changed = { ...member, ...change };
    this.#members.set(name, changed);
    return changed;
  }
}
