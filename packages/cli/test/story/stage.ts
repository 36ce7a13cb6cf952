import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createGroupKey, formatGroupKey, type Node } from "mosaik";
import { nextMessage } from "../cluster.ts";
import { asAuthority, type Invoked, type InvokeOptions, invoke } from "../invoke.ts";
import { network, type ShopInit, startProgram } from "./shop.ts";

/** One run of a program, with what has really happened to it. */
export interface Actor {
  readonly name: string | undefined;
  readonly peer: string;
  readonly address: string;
  readonly isDataNode: boolean;
  readonly startedAtMs: number;
  end?: { readonly how: "left" | "killed"; readonly atMs: number };
  /** Takes a lock, and keeps it. */
  lock(name: string): Promise<unknown>;
}

/** Starts and stops the programs of the shop, keeps the record of that, and runs commands among them. */
export class Stage implements AsyncDisposable {
  readonly actors: Actor[] = [];
  readonly folder: string = mkdtempSync(join(tmpdir(), "mosaik-story-"));
  readonly #groupKey = formatGroupKey(createGroupKey());
  readonly #stops = new Map<Actor, (signal: NodeJS.Signals) => Promise<unknown>>();

  get running(): Actor[] {
    return this.actors.filter(({ end }) => end === undefined);
  }

  /** The variables that lead a command to the network. */
  get env(): Record<string, string> {
    return {
      MOSAIK_NETWORK: network,
      MOSAIK_SEED: this.actors[0]?.address ?? "",
      MOSAIK_AUTHORITY_KEY: asAuthority[1],
      MOSAIK_TIMEOUT: "1m",
      MOSAIK_MDNS: "off",
      XDG_CONFIG_HOME: this.folder,
    };
  }

  /** Starts a program in this process. */
  async start(name: string, role: "db" | "web"): Promise<Actor & { readonly node: Node }> {
    const startedAtMs = Date.now();
    const { node, close } = await startProgram(this.#initOf(name, role));
    const {
      peer,
      addresses: [address = ""],
    } = node;
    const lock = (lockName: string) => node.lock(lockName);
    const actor = { name, peer, address, isDataNode: role === "db", startedAtMs, lock, node };
    this.actors.push(actor);
    this.#stops.set(actor, close);
    return actor;
  }

  /** Starts a program in a process of its own. A data node that has run before gets its folder and its port again. */
  async spawn(name: string | undefined, role: "db" | "web"): Promise<Actor> {
    const startedAtMs = Date.now();
    const before = this.actors.find((one) => one.isDataNode && one.name === name);
    const init = { ...this.#initOf(name, role), port: Number(before?.address.split("/")[4] ?? 0) };
    const child = fork(join(import.meta.dirname, "shop-process.ts"), [JSON.stringify(init)], {
      execArgv: ["--conditions=mosaik-source"],
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    const exited = once(child, "exit");
    const { peer, address } = await nextMessage(child, "started");
    const lock = (lockName: string) => {
      child.send(lockName);
      return nextMessage(child, "locked");
    };
    const actor = {
      name,
      peer: String(peer),
      address: String(address),
      isDataNode: role === "db",
      startedAtMs,
      lock,
    };
    this.actors.push(actor);
    this.#stops.set(actor, (signal) => {
      child.kill(signal);
      return exited;
    });
    return actor;
  }

  /** Closes a program of this process gracefully, or ends another process with a signal that it does not handle. */
  async stop(actor: Actor, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    actor.end = { how: "node" in actor ? "left" : "killed", atMs: Date.now() };
    await this.#stops.get(actor)?.(signal);
  }

  /** Runs a command, whose words have no spaces, in a terminal of 80 columns with colours. */
  type(line: string, options: InvokeOptions = {}): Promise<Invoked> {
    return invoke(line.split(" "), { columns: 80, cwd: this.folder, env: this.env, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.map((actor) => this.stop(actor)));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  #initOf(name: string | undefined, role: "db" | "web"): ShopInit {
    return {
      seeds: this.actors.slice(0, 1).map(({ address }) => address),
      ...(name !== undefined && { name }),
      ...(role === "db" && {
        storage: { dir: join(this.folder, String(name)), groupKey: this.#groupKey },
      }),
    };
  }
}

/** Runs some jobs at a time, since most commands wait for much of theirs, and returns all that they have found. */
export async function findAll<Job>(
  jobs: readonly Job[],
  find: (job: Job) => Promise<string[]>,
): Promise<string[]> {
  const waiting = jobs.values();
  const found: string[] = [];
  const work = async (): Promise<void> => {
    for (const job of waiting) found.push(...(await find(job)));
  };
  await Promise.all(Array.from({ length: 4 }, work));
  return found;
}
