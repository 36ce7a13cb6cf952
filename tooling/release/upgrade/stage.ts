import { AssertionError } from "node:assert";
import { type ChildProcess, execFile, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { on, once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessReaper } from "@mosaik/testing/internal/processes";
import type { NodeOptions } from "mosaik";
import type { Release } from "../../../packages/mosaik/test/soak/release.ts";
import { processEnv } from "../../scripts/processes/env.ts";
import type { ActorLaunch, Answer, Call, ProgramContext } from "./actor.ts";
import { commandLineOf } from "./releases.ts";

/** The time in which anything must work, in milliseconds. It is many times what a quiet machine needs. */
const patienceMs = 60_000;
/** A process that has not answered by then hangs, in milliseconds. It leaves a program the time to report its own failure. */
const hangMs = patienceMs + 10_000;

/** The two releases of a scene. Each scene is played twice, and `one` and `other` change places in between. */
export interface Cast {
  readonly one: Release;
  readonly other: Release;
  /** For what has only one direction, such as the upgrade of a data node's folder. */
  readonly earlier: Release;
  readonly later: Release;
}

/** How a command has ended. */
interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A network on loopback for one play of a scene. Each of its nodes has a process, and a release of its own. */
export class Stage {
  /** A folder for the data of nodes. It also has the output of their processes. */
  readonly folder: string;
  readonly #scene: string;
  readonly #reaper: ProcessReaper;
  readonly #network = { network: "upgrade", secret: randomBytes(32).toString("hex") };
  readonly #actors: Actor[] = [];

  /** @param scene - The URL of the module that exports the programs. */
  constructor(scene: string, folder: string, reaper: ProcessReaper) {
    this.folder = folder;
    this.#scene = scene;
    this.#reaper = reaper;
  }

  /** Starts a node, whose seeds are the nodes that already run. The options must survive JSON. */
  async start(release: Release, options: Partial<NodeOptions> = {}): Promise<Actor> {
    const name = `node-${this.#actors.length}-of-${release.name}`;
    const launch: ActorLaunch = {
      release,
      scene: this.#scene,
      options: { ...this.#network, listen: ["127.0.0.1:0"], seeds: this.#seeds(), ...options },
      patienceMs,
    };
    const output = openSync(join(this.folder, `output-of-${name}`), "a");
    const child = fork(join(import.meta.dirname, "actor.ts"), [JSON.stringify(launch)], {
      execArgv: conditionsOf(release),
      env: this.#env(),
      stdio: ["ignore", output, output, "ipc"],
    });
    closeSync(output);
    this.#reaper.add(child.pid ?? 0);
    child.once("exit", () => this.#reaper.remove(child.pid ?? 0));
    const actor = new Actor(name, child);
    this.#actors.push(actor);
    await actor.started();
    return actor;
  }

  /** Runs `mosaik … --json` of a release against the nodes that run. */
  command(release: Release, ...args: readonly string[]): Promise<CommandResult> {
    const { network, secret } = this.#network;
    const seeds = this.#seeds().flatMap((seed) => ["--seed", seed]);
    const line = [...conditionsOf(release), commandLineOf(release), ...args, ...seeds, "--json"];
    const env = { ...this.#env(), MOSAIK_NETWORK: network, MOSAIK_SECRET: secret };
    const options = { cwd: this.folder, env, timeout: hangMs, killSignal: "SIGKILL" } as const;
    return new Promise((resolve, reject) => {
      execFile(process.execPath, line, options, (error, stdout, stderr) => {
        const exitCode = error === null ? 0 : error.code;
        if (typeof exitCode === "number") resolve({ exitCode, stdout, stderr });
        else reject(error);
      });
    });
  }

  /** Repeats a check until its assertions hold. If that takes too long, it throws the last failure. */
  async eventually(check: () => Promise<void>): Promise<void> {
    for (const endMs = performance.now() + patienceMs; ; await sleep(500)) {
      try {
        return await check();
      } catch (error) {
        if (!(error instanceof AssertionError) || performance.now() > endMs) throw error;
      }
    }
  }

  /** Kills all processes, and returns a violation for each that has ended by itself. */
  async close(): Promise<string[]> {
    const violations = this.#actors.flatMap(({ failure }) => failure ?? []);
    await Promise.all(this.#actors.map((actor) => actor.stop("kill")));
    return violations;
  }

  #seeds(): string[] {
    return this.#actors.flatMap(({ invite }) => invite ?? []);
  }

  /** The variables and contexts of whoever runs the test must not lead a process to another network. */
  #env(): Record<string, string | undefined> {
    const { NODE_COMPILE_CACHE, MOSAIK_MDNS } = processEnv;
    const home = { HOME: this.folder, USERPROFILE: this.folder };
    return { PATH: process.env["PATH"], NODE_COMPILE_CACHE, MOSAIK_MDNS, ...home };
  }
}

function conditionsOf({ isPacked }: Release): string[] {
  return isPacked ? [] : ["--conditions=mosaik-source"];
}

/** A process with one node. */
export class Actor {
  /** Set while its node runs. */
  invite: string | undefined;
  /** Set if the process has ended by itself. */
  failure: string | undefined;
  readonly #name: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #isStopped = false;
  #calls = 0;

  constructor(name: string, child: ChildProcess) {
    this.#name = name;
    this.#child = child;
    this.#exited = once(child, "exit").then(([code, signal]) => {
      this.invite = undefined;
      if (!this.#isStopped) this.failure = `${name} has ended by itself: ${signal ?? code}`;
    });
  }

  /** Resolves once its node exists. */
  async started(): Promise<void> {
    this.invite = String(await this.#answerTo(0, "createNode"));
  }

  /**
   * Runs a function in the process, with the packages of its release. The scene must export that function. Its arguments
   * and its result must survive JSON. What it starts keeps running, and the variables of its module keep their values.
   */
  run<Args extends readonly unknown[], Result>(
    program: (context: ProgramContext, ...args: Args) => Result,
    ...args: Args
  ): Promise<Awaited<Result>> {
    const call: Call = { id: ++this.#calls, program: program.name, args };
    this.#child.send(call);
    return this.#answerTo(call.id, call.program) as Promise<Awaited<Result>>; // the process runs the same function
  }

  /** Ends the process with SIGTERM or SIGKILL. Throws if it does not close. */
  async stop(how: "close" | "kill"): Promise<void> {
    this.#isStopped = true;
    this.#child.kill(how === "kill" ? "SIGKILL" : "SIGTERM");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), hangMs);
    await this.#exited;
    clearTimeout(timer);
    const { exitCode, signalCode } = this.#child;
    if (how === "close" && exitCode !== 0)
      throw new Error(`${this.#name} did not close: ${signalCode ?? exitCode}`);
  }

  async #answerTo(id: number, program: string): Promise<unknown> {
    const what = `${program}() of ${this.#name}`;
    const signal = AbortSignal.timeout(hangMs);
    try {
      for await (const [message] of on(this.#child, "message", { signal, close: ["exit"] })) {
        const answer: Answer = message;
        if (answer.id !== id) continue;
        if (answer.kind === "error") throw new Error(`${what} has failed: ${answer.stack}`);
        return answer.value;
      }
    } catch (error) {
      throw signal.aborted ? new Error(`${what} has not returned after ${hangMs} ms`) : error;
    }
    throw new Error(`the process has ended during ${what}`);
  }
}
