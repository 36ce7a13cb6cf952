import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { blockFiles } from "@mosaik/store/history/node";
import type { ProcessReaper } from "@mosaik/testing/processes";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { audit, services } from "../audit.ts";
import type { Command, Event, Found } from "../events.ts";
import type { Model } from "../model.ts";
import { Orders } from "../orders.ts";
import type { Restart, Stage } from "../story.ts";
import type { ChildInit } from "./child.ts";

interface Machine {
  readonly address: string;
  readonly directory: string;
  secretKey: string;
  lives: number;
  child: ChildProcess | undefined;
  /** The number of pauses and audits that have suspended it. */
  suspensions: number;
}

const program = fileURLToPath(new URL("child.ts", import.meta.url));

/** The time in which a graceful shutdown must end. */
const stopMs = 90_000;

/** Real processes on this machine, which are killed with SIGKILL and paused with SIGSTOP. */
export class ProcessStage implements Stage {
  readonly #model: Model;
  readonly #folder: string;
  readonly #reaper: ProcessReaper;
  readonly #machines: Machine[];
  readonly #network = `soak ${newKey()}`;
  readonly #journal: number;
  /** The start of a line of the journal whose end was not read yet. */
  #partial = "";
  #audits = 0;

  /** `folder` must be empty, and there must be a free port for each process of the plan. */
  constructor(model: Model, folder: string, ports: readonly number[], reaper: ProcessReaper) {
    this.#model = model;
    this.#folder = folder;
    this.#reaper = reaper;
    this.#journal = fs.openSync(join(folder, "journal"), "a+");
    this.#machines = ports.map((port, process) => ({
      address: `/ip4/127.0.0.1/tcp/${port}`,
      directory: join(folder, `disk-${process}`),
      secretKey: newKey(),
      lives: 0,
      child: undefined,
      suspensions: 0,
    }));
  }

  now(): number {
    return Date.now();
  }

  async sleep(ms: number): Promise<void> {
    await sleep(ms);
    this.#readJournal();
  }

  async start(index: number): Promise<void> {
    const machine = this.#machine(index);
    const { roles = [], keepsId } = this.#model.truth.plan.processes[index] ?? {};
    if (!keepsId) machine.secretKey = newKey();
    const init: ChildInit = {
      process: index,
      life: ++machine.lives,
      seed: randomBytes(4).readUInt32BE(),
      roles,
      network: this.#network,
      secretKey: machine.secretKey,
      address: machine.address,
      seeds: this.#machines.filter((other) => other !== machine).map(({ address }) => address),
      directory: machine.directory,
      journal: join(this.#folder, "journal"),
    };
    const log = fs.openSync(join(this.#folder, `output-${index}`), "a");
    const child = fork(program, [JSON.stringify(init)], {
      execArgv: ["--conditions=mosaik-source"],
      env: { NODE_COMPILE_CACHE: join(this.#folder, "..", "compiled"), ...process.env },
      stdio: ["ignore", log, log, "ipc"],
    });
    fs.closeSync(log);
    machine.child = child;
    this.#reaper.add(child.pid ?? 0);
    child.once("exit", (code, signal) => {
      this.#reaper.remove(child.pid ?? 0);
      if (machine.child !== child) return;
      machine.child = undefined;
      this.#model.truth.violations.push(`process ${index} ended by itself: ${signal ?? code}`);
    });
    await Promise.race([once(child, "message"), once(child, "exit")]);
  }

  async restart(index: number, { how, downMs, whenDown }: Restart): Promise<void> {
    await this.#stop(index, how);
    this.#model.ended(index);
    await whenDown();
    await this.sleep(downMs);
    await this.start(index);
  }

  async #stop(index: number, how: "close" | "crash"): Promise<void> {
    const machine = this.#machine(index);
    const { child } = machine;
    if (child === undefined) return;
    machine.child = undefined;
    const exited = once(child, "exit");
    if (how === "crash") child.kill("SIGKILL");
    else child.send("close");
    const timer = setTimeout(() => child.kill("SIGKILL"), stopMs);
    const [code, signal] = await exited;
    clearTimeout(timer);
    if (how === "close" && code !== 0) {
      this.#model.truth.violations.push(`process ${index} did not close: ${signal ?? code}`);
    }
    this.#readJournal();
  }

  async pause(index: number, ms: number): Promise<void> {
    using _suspension = this.#suspend(index);
    await this.sleep(ms);
  }

  command(command: Command): void {
    for (const { child } of this.#machines) child?.send(command);
  }

  async audit(keepers: readonly number[], atCopy: () => void): Promise<Map<number, Found>> {
    const suspensions = keepers.map((index) => this.#suspend(index));
    await this.sleep(200); // a signal takes a moment to stop all threads
    atCopy();
    const copies = keepers.map((index) => {
      const copy = join(this.#folder, `audit-${++this.#audits}`);
      const original = join(this.#machine(index).directory, "history", Orders.id);
      const folder = join(copy, Orders.id);
      fs.mkdirSync(folder, { recursive: true });
      // Only the data are copied, not the lock of the running process.
      const names = fs.existsSync(original) ? fs.readdirSync(original) : [];
      const files = names
        .filter((name) => /^(segment|manifest)/.test(name))
        .map((name) => {
          fs.copyFileSync(join(original, name), join(folder, name));
          return fs.readFileSync(join(folder, name));
        });
      return { index, copy, files };
    });
    for (const suspension of suspensions) suspension[Symbol.dispose]();
    const found = new Map<number, Found>();
    for (const { index, copy, files } of copies) {
      const transport = createMemoryNetwork({
        clock: systemClock,
        random: systemRandom,
      }).transport();
      const node = await composeNode({ network: "audit", transport, services: services() });
      found.set(index, await audit(node, systemClock, blockFiles(copy), files));
      fs.rmSync(copy, { recursive: true });
    }
    return found;
  }

  /** Kills all processes. */
  async close(): Promise<void> {
    await Promise.all(this.#machines.map((_, index) => this.#stop(index, "crash")));
    fs.closeSync(this.#journal);
  }

  #suspend(index: number): Disposable {
    const machine = this.#machine(index);
    const { child } = machine;
    machine.suspensions++;
    child?.kill("SIGSTOP");
    return {
      [Symbol.dispose]: () => {
        if (--machine.suspensions === 0) child?.kill("SIGCONT");
      },
    };
  }

  /** Passes the new events to the model. */
  #readJournal(): void {
    const lines = (this.#partial + fs.readFileSync(this.#journal, "utf8")).split("\n");
    this.#partial = lines.pop() ?? "";
    for (const line of lines) {
      const [event, atMs]: [Event, number] = JSON.parse(line);
      this.#model.take(event, atMs);
    }
  }

  #machine(index: number): Machine {
    return this.#machines[index] as Machine; // the story names only processes of the plan
  }
}

function newKey(): string {
  return randomBytes(32).toString("hex");
}
