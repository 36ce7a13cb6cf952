import { type ChildProcess, execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { openSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { ProcessReaper } from "@mosaik/testing/processes";
import type { Ask, Contents, Health, Notice, ProcessInit } from "./messages.ts";
import { type CollectionName, collectionNames } from "./written.ts";

const program = fileURLToPath(new URL("./program.ts", import.meta.url));

/** Time in which a process must close after SIGTERM, in milliseconds. */
const closeMsMax = 20_000;

/** A running process of a deployment, with its latest status. */
export class CollectionProcess {
  readonly init: ProcessInit;
  readonly health = new Map<CollectionName, Health>();
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #answers = new Map<CollectionName, (contents: Contents | string) => void>();

  constructor(init: ProcessInit, reaper: ProcessReaper, onWritten: (written: WriteReturn) => void) {
    this.init = init;
    const log = openSync(`${init.directory}.log`, "a");
    this.#child = fork(program, [JSON.stringify(init)], {
      execArgv: ["--conditions=mosaik-source"],
      env: { ...process.env, NODE_COMPILE_CACHE: join(init.directory, "..", "..", "compiled") },
      stdio: ["ignore", log, log, "ipc"],
    });
    reaper.add(this.#child.pid ?? 0);
    this.#exited = once(this.#child, "exit").then(() => {
      reaper.remove(this.#child.pid ?? 0);
      for (const answer of this.#answers.values()) answer("the process ended");
    });
    this.#child.on("message", (notice: Notice) => {
      if (notice.kind === "written") onWritten({ ...notice, writer: init.name });
      else if (notice.kind === "health") this.health.set(notice.collection, notice.health);
      else this.#answers.get(notice.collection)?.(notice.contents);
    });
  }

  /** True if both collections can be written. */
  get isOnline(): boolean {
    return collectionNames.every((collection) => this.health.get(collection)?.online === true);
  }

  /** Kills the process, like `kill -9`. */
  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }

  /** Sends SIGTERM, like an orchestrator. Returns false if the process did not stop in time and was killed. */
  async terminate(): Promise<boolean> {
    let isLate = false;
    const deadline = setTimeout(() => {
      isLate = true;
      this.#child.kill("SIGKILL");
    }, closeMsMax);
    this.#child.kill("SIGTERM");
    await this.#exited;
    clearTimeout(deadline);
    return !isLate;
  }

  /** The content of a collection by a strong read; a text if it cannot be read. */
  contents(collection: CollectionName): Promise<Contents | string> {
    return new Promise((resolve) => {
      this.#answers.set(collection, resolve);
      this.ask({ kind: "contents", collection });
    });
  }

  /** Sends a request. */
  ask(request: Ask): void {
    this.#child.send(request, () => {}); // where it fails, the process ends
  }

  /** Limits the size of files, in bytes: larger ones find the disk full. */
  limitFiles(bytesMax: number | "unlimited"): void {
    execFileSync("prlimit", [`--pid=${this.#child.pid}`, `--fsize=${bytesMax}:`]);
  }

  /** Resolves with true if the process ends within some time. */
  async endsWithin(ms: number): Promise<boolean> {
    return Promise.race([this.#exited.then(() => true), pause(ms, false)]);
  }
}

/** An acknowledged write. */
export interface WriteReturn {
  readonly collection: CollectionName;
  readonly writer: string;
  readonly number: number;
  readonly atMs: number;
}
