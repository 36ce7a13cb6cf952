import { spawn } from "node:child_process";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Random, randomInteger, sample, seededRandom } from "@mosaik/primitives";
import { createProcessReaper, type ProcessReaper } from "@mosaik/testing/processes";
import { Deployment } from "./deployment.ts";

/** The operations on a deployment, in the order of one round. */
export type Episode = "clean deploy" | "kill deploy" | "scaling" | "cold start" | Accident;

/** An accident of the disk or the clock of a machine. */
type Accident =
  | "restored disk"
  | "damaged disk"
  | "cloned member"
  | "shared disk"
  | "clock step"
  | "full disk"
  | "lost majority";

/**
 * One round: ten of them are 50 rolling deploys, 20 scalings, 100 cold starts, 10 restored and 10 damaged
 * disks, 5 clones, 5 shared and 5 full disks, 5 clock steps and 3 lost majorities.
 */
export function round(number: number): readonly Episode[] {
  const [one, other]: readonly Episode[] = number % 2 === 0 ? kinds : [...kinds].reverse();
  if (!one || !other) throw new Error("there are two kinds of deploys");
  const cold = "cold start";
  const first: Episode[] = [one, other, cold, "scaling", cold, cold, one, cold, cold];
  const rest: Episode[] = [other, cold, cold, "scaling", cold, cold, one, cold];
  const accidents: Episode[] = ["restored disk", "damaged disk"];
  if (number % 2 === 0) accidents.push("cloned member", "shared disk", "clock step", "full disk");
  if (number % 4 === 0) accidents.push("lost majority");
  return [...first, ...accidents, ...rest];
}
const kinds: readonly Episode[] = ["clean deploy", "kill deploy"];

/** Numbers of servers before, during and after scaling. */
const [serversMin, serversMax] = [3, 9];
/** Number of simultaneous workers while a deployment is scaled. */
const workersAtOnce = 2;
/** Processes that keep the processors busy during a cold start. */
const busyProcesses = 8;

/** The result of a run. */
export interface OperationsReport {
  readonly episodes: number;
  /** Episodes that did not end with one healthy group. */
  readonly unhealed: number;
  /** Number of lost acknowledged writes. */
  readonly lost: number;
  /** The longest times without an acknowledged write during rolling deploys, ms. */
  readonly cleanMs: number;
  readonly killMs: number;
}

/** Options of a run. */
export interface OperationsOptions {
  readonly seed: number;
  /** The episodes in order. */
  readonly episodes: Iterable<Episode>;
  /** True to keep the logs of all processes also after a success. */
  readonly keepsLogs: boolean;
  /** Called after each episode. */
  readonly say: (line: string) => void;
}

/** Deploys, scales and restarts real processes that write continuously. */
export async function operate(options: OperationsOptions): Promise<OperationsReport> {
  const directory = await mkdtemp(join(tmpdir(), "mosaik-operations-"));
  const reaper = createProcessReaper("operations");
  const run = new Operations(options, directory, reaper);
  try {
    const report = await run.run();
    if (options.keepsLogs || report.unhealed + report.lost > 0)
      options.say(`the logs of all processes: ${directory}`);
    else await rm(directory, { recursive: true, force: true });
    return report;
  } finally {
    await reaper.close();
  }
}

class Operations {
  readonly #options: OperationsOptions;
  readonly #directory: string;
  readonly #reaper: ProcessReaper;
  readonly #random: Random;
  #deployment: Deployment | undefined;
  #deployments = 0;
  #unhealed = 0;
  #lost = 0;
  readonly #longestMs = { clean: 0, kill: 0 };

  constructor(options: OperationsOptions, directory: string, reaper: ProcessReaper) {
    this.#options = options;
    this.#directory = directory;
    this.#reaper = reaper;
    this.#random = seededRandom(options.seed);
  }

  async run(): Promise<OperationsReport> {
    let episodes = 0;
    for (const episode of this.#options.episodes) {
      const beganMs = performance.now();
      const result = await this.#play(episode);
      const seconds = ((performance.now() - beganMs) / 1_000).toFixed(1);
      this.#options.say(`${++episodes}. ${episode}: ${result} (${seconds} s)`);
    }
    await this.#deployment?.end();
    const { clean: cleanMs, kill: killMs } = this.#longestMs;
    return { episodes, unhealed: this.#unhealed, lost: this.#lost, cleanMs, killMs };
  }

  async #play(episode: Episode): Promise<string> {
    if (episode === "cold start") return this.#coldStart();
    this.#deployment ??= await this.#deploy();
    const deployment = this.#deployment;
    const isHealed = await this.#operate(deployment, episode);
    if (isHealed.startsWith("UNHEALED")) {
      await deployment.end();
      this.#deployment = undefined;
    }
    return isHealed;
  }

  async #operate(deployment: Deployment, episode: Exclude<Episode, "cold start">): Promise<string> {
    if (episode === "clean deploy") return this.#roll(deployment, "clean");
    if (episode === "kill deploy") return this.#roll(deployment, "kill");
    if (episode === "scaling") return this.#judge(deployment, await this.#scale(deployment));
    let problem = await this.#happen(deployment, episode);
    problem ??= await deployment.becomesHealthy();
    if (episode !== "lost majority" || problem !== undefined)
      return this.#judge(deployment, problem);
    const announced = await deployment.forgetLost();
    return `${await this.#judge(deployment, problem)}, ${announced} writes were only on the lost disks`;
  }

  async #happen(deployment: Deployment, accident: Accident): Promise<string | undefined> {
    const server = sample(this.#random, deployment.servers, 1)[0] ?? 0;
    const hours = this.#random.next() < 0.5 ? -1 : 1;
    switch (accident) {
      case "restored disk":
        return void (await deployment.restoreDisk(server, 500 + this.#random.next() * 2_000));
      case "damaged disk":
        return void (await deployment.damageDisk(server));
      case "cloned member":
        return void (await deployment.cloneFor(server, 20_000));
      case "shared disk":
        return deployment.shareDisk(server);
      case "clock step":
        return void (await deployment.stepClock(server, hours * 3_600_000, 5_000));
      case "full disk":
        return deployment.fillDisk(server);
      case "lost majority":
        return void (await deployment.loseMajority());
      default:
        return accident satisfies never;
    }
  }

  async #create(): Promise<Deployment> {
    const directory = join(this.#directory, `deployment-${++this.#deployments}`);
    await mkdir(directory);
    return new Deployment(directory, this.#reaper);
  }

  async #deploy(): Promise<Deployment> {
    const deployment = await this.#create();
    await deployment.add(serversMin);
    await deployment.becomesHealthy();
    return deployment;
  }

  /** Stops each server, starts it, waits until the deployment is ready, and goes on with the next. */
  async #roll(deployment: Deployment, how: "clean" | "kill"): Promise<string> {
    deployment.startClock();
    let problem: string | undefined;
    for (const server of deployment.servers) {
      problem ??= await deployment.restart(server, how);
      problem ??= await deployment.becomesHealthy();
    }
    const { collection, ms, endedAtMs } = deployment.longestPause();
    this.#longestMs[how] = Math.max(this.#longestMs[how], ms);
    const pause = `${ms} ms without writes to the ${collection} collection until ${timeOf(endedAtMs)}`;
    return `${await this.#judge(deployment, problem)}, ${pause}`;
  }

  /** From three servers to nine and back to any three of them, while workers come and go. */
  async #scale(deployment: Deployment): Promise<string | undefined> {
    const scaling = new AbortController();
    const visits = Array.from({ length: workersAtOnce }, () =>
      this.#visits(deployment, scaling.signal),
    );
    await deployment.add(serversMax - serversMin);
    let problem = await deployment.becomesHealthy();
    const removed = [...deployment.servers];
    for (let kept = 0; kept < serversMin; kept++) {
      removed.splice(randomInteger(this.#random, 0, removed.length - 1), 1);
    }
    problem ??= await deployment.remove(removed);
    problem ??= await deployment.becomesHealthy();
    scaling.abort();
    const problems = await Promise.all(visits);
    return problem ?? problems.find((one) => one !== undefined);
  }

  async #visits(deployment: Deployment, signal: AbortSignal): Promise<string | undefined> {
    let problem: string | undefined;
    while (!signal.aborted && problem === undefined) {
      const how = this.#random.next() < 0.5 ? "clean" : "kill";
      problem = await deployment.visit(this.#random.next() * 1_000, how);
    }
    return problem;
  }

  /** Three to five processes that start at once beside busy ones. */
  async #coldStart(): Promise<string> {
    const program = "for (;;) Math.random();";
    const busy = Array.from({ length: busyProcesses }, () =>
      spawn(process.execPath, ["-e", program], { stdio: "ignore" }),
    );
    for (const { pid = 0 } of busy) this.#reaper.add(pid);
    const deployment = await this.#create();
    try {
      const count = randomInteger(this.#random, 3, 5);
      const seeding = this.#random.next() < 0.5 ? "the first" : "each other";
      await deployment.add(count, seeding);
      const problem = await deployment.becomesHealthy();
      return `${await this.#judge(deployment, problem)}, ${count} servers, seeds: ${seeding}`;
    } finally {
      await deployment.end();
      for (const { pid = 0 } of busy) this.#reaper.remove(pid);
      for (const child of busy) child.kill("SIGKILL");
    }
  }

  /** Records and reports the result of an episode. */
  async #judge(deployment: Deployment, problem: string | undefined): Promise<string> {
    const lost = problem === undefined ? await deployment.countLost() : problem;
    if (typeof lost === "string") {
      this.#unhealed++;
      return `UNHEALED: ${lost}`;
    }
    this.#lost += lost;
    return lost === 0 ? "healthy" : `LOST ${lost} writes`;
  }
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().slice(11, 23);
}
