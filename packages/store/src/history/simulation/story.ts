import type { Dice } from "@mosaik/simulator";
import type { Run } from "./checks/run.ts";
import type { Command, Found } from "./events.ts";
import type { Model } from "./model.ts";
import type { Plan } from "./plan.ts";

/** How a process is restarted. */
export interface Restart {
  readonly how: "close" | "crash";
  readonly downMs: number;
  /** Called when the model has all events of the process, and knows that it has ended. */
  whenDown(): Promise<void>;
}

/** The machines on which a story plays: simulated ones, or real processes. They pass all events to the model. */
export interface Stage {
  /** The wall-clock time. */
  now(): number;
  sleep(ms: number): Promise<void>;
  start(process: number): Promise<void>;
  restart(process: number, restart: Restart): Promise<void>;
  /** Suspends a process for some time. */
  pause(process: number, ms: number): Promise<void>;
  /** Causes a fault that only this stage has, such as one of the network, and resolves when it is over. */
  disturb?(process: number, ms: number): Promise<void>;
  command(command: Command): void;
  /**
   * Copies the disks of some keepers at one moment, and reads the copies. `atCopy` is called just before that moment,
   * when the model has the events so far.
   */
  audit(keepers: readonly number[], atCopy: () => void): Promise<Map<number, Found>>;
}

/** The time that each step of the end may take. It is reached only if something hangs. */
const stepMs = 120_000;

/**
 * Starts the processes of a plan and harms them for a while. Then it waits until every reader has
 * everything that it is owed. It stops at the first violation.
 */
export class Story {
  readonly #plan: Plan;
  readonly #stage: Stage;
  readonly #model: Model;
  readonly #dice: Dice;
  /** The processes that are being restarted or paused. */
  readonly #harmed = new Set<number>();
  /** The last audit. Each must be judged before the next begins. */
  #auditing = Promise.resolve();

  constructor(stage: Stage, model: Model, dice: Dice) {
    this.#plan = model.truth.plan;
    this.#stage = stage;
    this.#model = model;
    this.#dice = dice;
  }

  /** Starts the processes and harms them. It resolves when its last fault is over. */
  async play(): Promise<void> {
    await Promise.all(this.#plan.processes.map((_, process) => this.#stage.start(process)));
    await this.#harm();
  }

  get #hasFailed(): boolean {
    return this.#model.truth.violations.length > 0;
  }

  async #harm(): Promise<void> {
    const { lastsMs, faultEveryMs, weather } = this.#plan;
    const endsAt = this.#stage.now() + lastsMs;
    const faults: Promise<void>[] = [];
    while (this.#stage.now() < endsAt && !this.#hasFailed) {
      await this.#stage.sleep(this.#dice.between(0, 2 * faultEveryMs));
      if (weather === "calm") continue;
      faults.push(
        this.#fault().catch((error) => void this.#model.truth.violations.push(`${error}`)),
      );
    }
    await Promise.all(faults);
  }

  async #fault(): Promise<void> {
    const dice = this.#dice;
    const everyone = [...this.#plan.processes.keys()];
    const { keepers } = this.#model;
    const victim = dice.pick(keepers.length > 0 && dice.chance(0.3) ? keepers : everyone);
    const victims = dice.chance(0.07) ? everyone : [victim];
    const kind =
      this.#plan.weather === "deploys"
        ? "close"
        : dice.pick(["close", "crash", "crash", "crash", "pause", "disturb", "disturb"]);
    // Longer than five seconds, peers give up on each other.
    const ms = dice.between(0, dice.pick([300, 2_000, 2_000, 8_000]));
    if (kind === "disturb" && this.#stage.disturb) return this.#stage.disturb(victim, ms);
    const harm = async (process: number): Promise<void> => {
      if (this.#harmed.has(process)) return;
      this.#harmed.add(process);
      const how = kind === "disturb" ? "crash" : kind;
      this.#model.truth.count(how);
      if (how === "pause") await this.#stage.pause(process, ms);
      else await this.#restart(process, how, dice.between(2, ms + 2));
      this.#harmed.delete(process);
    };
    await Promise.all(victims.map(harm));
  }

  async #restart(process: number, how: "close" | "crash", downMs: number): Promise<void> {
    const whenDown = async (): Promise<void> => {
      if (this.#model.keepers.includes(process) && this.#dice.chance(0.5))
        await this.#audit([process]);
    };
    await this.#stage.restart(process, { how, downMs, whenDown });
  }

  /** Waits for everything that readers are owed. No fault may be under way. */
  async end(): Promise<void> {
    const model = this.#model;
    // Producers may be waiting for a hanging handler, so they can come to rest only after its release.
    this.#stage.command("rest");
    await this.#until(() => model.heldBack());
    this.#stage.command("release");
    await this.#until(() => model.busy("rest"));
    await this.#until(() => model.unready());
    await this.#command("send-last");
    await this.#until(() => model.unfinished());
    // Only an audit tells what the keepers have of the runs that are over. Readers are owed that too.
    await this.#audit(model.keepers);
    await this.#until(() => model.unfinished());
    if (this.#hasFailed) return;
    const { ageMs, endsInBlackout } = this.#plan;
    if (ageMs !== undefined) await this.#expire(ageMs);
    else if (endsInBlackout) await this.#blackout();
  }

  /** A durable group must continue where it was, although all processes have crashed. */
  async #blackout(): Promise<void> {
    const group = this.#model.durableGroup;
    for (let steps = -1; steps < group.steps && !this.#hasFailed; ) {
      steps = group.steps;
      await this.#stage.sleep(4_000); // longer than any handler, and the time to store a position
    }
    group.settled();
    await Promise.all(this.#plan.processes.map((_, process) => this.#restart(process, "crash", 2)));
    await this.#command("rest");
    await this.#stage.sleep(2_000);
  }

  /** Old items must leave the disks, although there are fresh ones in the same files. */
  async #expire(ageMs: number): Promise<void> {
    const model = this.#model;
    const expiredTo = new Map([...model.truth.runs.values()].map((run) => [run, run.offered]));
    await this.#stage.sleep(ageMs - 500);
    await this.#command("send-fresh");
    await this.#stage.sleep(4_500);
    await this.#audit(model.keepers, expiredTo);
  }

  async #command(command: Command): Promise<void> {
    if (this.#hasFailed) return;
    this.#stage.command(command);
    await this.#until(() => this.#model.busy(command));
  }

  /** Waits until nothing is open. What stays open for too long is a violation. */
  async #until(open: () => string[]): Promise<void> {
    const endsAt = this.#stage.now() + stepMs;
    while (!this.#hasFailed && open().length > 0) {
      if (this.#stage.now() > endsAt) this.#model.truth.violations.push(...open());
      await this.#stage.sleep(250);
    }
  }

  #audit(keepers: readonly number[], expiredTo?: ReadonlyMap<Run, number>): Promise<void> {
    this.#auditing = this.#auditing.then(async () => {
      if (this.#hasFailed) return;
      let promised = this.#model.promised(this.#stage.now(), expiredTo);
      const found = await this.#stage.audit(keepers, () => {
        promised = this.#model.promised(this.#stage.now(), expiredTo);
      });
      this.#model.audited(promised, found);
    });
    return this.#auditing;
  }
}
