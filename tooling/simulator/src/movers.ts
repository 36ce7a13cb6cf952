import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { cancelMove, inventoryPages, moveData, planMove, readMove } from "@mosaik/store/internal";
import type { Dice } from "./dice.ts";
import type { FaultName } from "./faults/index.ts";
import type { Machine } from "./machine.ts";
import type { MovableSet, MoveStep } from "./movable-set.ts";
import { isCalm, type Period } from "./period.ts";
import type { Process } from "./process.ts";
import type { Simulation } from "./simulation.ts";
import type { Workload, WorkloadRun } from "./workload.ts";

interface Plan {
  /** How many operators move sets. Two of them know nothing of each other, and get in each other's way. */
  readonly movers: 1 | 2;
  /** The faults that are aimed at the steps of a move. */
  readonly strikes: readonly FaultName[];
  /** The chance that an operator interrupts a move at a step, as with Ctrl-C. */
  readonly impatience: number;
  /** How long a move waits for jobs and locks, in milliseconds. */
  readonly drainMs: number;
  /** Whether it interrupts them after that time. Otherwise it fails. */
  readonly force: boolean;
}

const strikesAtMover: readonly FaultName[] = [
  "kill-client",
  "pause-client",
  "isolate-client",
  "mute",
  "deafen",
];
/** Those that do not hit the mover hit the source or the target. */
const strikes: readonly FaultName[] = [
  ...strikesAtMover,
  "kill-leader",
  "pause-leader",
  "isolate-leader",
  "transfer",
];

/** How long the moves go on, in milliseconds. On a slow network, it is enough for only two of them, even without faults. */
const stormMs = 15_000;

/** The time in which the data nodes must end a move whose mover has gone, in milliseconds. */
export const abandonedMoveMsMax = 20_000;

/**
 * Operators who move the sets in `sim.sets` back and forth among some spaces. They are interrupted at any step, and then
 * repeat the move or call it off. In seeds that divide by four, nothing interrupts them, and in those that divide by five,
 * they use no force. List this workload first, so that no move is left when the others settle.
 */
export function movers({ spaceCount = 3, hasRestores = false } = {}): Workload<Plan> {
  const spaces = Array.from({ length: spaceCount }, (_, at) => (at ? `space-${at}` : "default"));
  return {
    name: "movers",
    plan: (dice, seed) => ({
      drainMs: dice.pick([0, 300, 2_000, 2_000]) + (seed % 5 === 0 ? 1_000 : 0),
      force: seed % 5 !== 0,
      ...(seed % 4 === 0
        ? { movers: 1, strikes: [], impatience: 0 }
        : {
            movers: dice.chance(0.4) ? 2 : 1,
            strikes: dice.sample(strikes, dice.between(0, 3)),
            impatience: dice.pick([0, 0.1, 0.3]),
          }),
    }),
    // Moves need no disk, so the other workloads decide whether there is one.
    conditions: () => ({ spaces, stormMs, isDurable: false }),
    // Restoring one space alone takes back its half of a move.
    excludedFaults: hasRestores ? [] : ["restore", "recover"],
    plantedBugs: [],
    create: (sim, plan, dice) => new Moves(sim, plan, dice),
  };
}

/** A move that has been asked for, and is not known to have ended. */
interface Attempt {
  readonly set: MovableSet;
  readonly from: string;
  readonly to: string;
  readonly period: Period;
}

class Moves implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  /** Each mover with the move that it comes back to, also after a crash. */
  readonly #movers = new Map<Machine, Attempt | undefined>();
  /** The operator who looks for moves in the end, and tidies up after a restore. */
  readonly #lastMover: Machine;
  readonly #periods: Period[] = [];
  readonly #rounds = new Set<Promise<unknown>>();

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    for (let at = 0; at < plan.movers; at++) {
      const program = (process: Process): undefined => void this.#operate(process);
      this.#movers.set(sim.addMachine({ name: `mover ${at}`, program }), undefined);
    }
    this.#lastMover = sim.addMachine({ name: "last mover", isSpared: true });
    // Faults and interruptions can foil every move, and then no model would see its data arrive in another space.
    sim.nemesis.goals.push(() => sim.counts["moves"] !== undefined);
  }

  async start(): Promise<void> {
    await Promise.all([this.#lastMover, ...this.#movers.keys()].map((one) => one.start()));
  }

  /** Other workloads may wait for their jobs before they settle, so no set may stay frozen until then. */
  async act(): Promise<void> {
    const sim = this.#sim;
    while (sim.isStormy) await sim.sleep(100);
    await sim.expect("the movers have stopped", () => this.#rounds.size === 0, 300_000);
    await sim.nemesis.healed();
    await sim.untilSettled();
    await this.#expectMovesToEnd();
    // A fault may have held back the request of a mover that has died since.
    for (let isLast = false; !isLast; await sim.sleep(500)) {
      isLast = sim.nemesis.ongoing.length === 0;
      if (!(await this.#endMoves())) isLast = false;
    }
    for (const period of this.#periods) period.to = Math.min(period.to, sim.now);
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    if (!(await this.#endMoves())) sim.violation("a move has begun although no mover was at work");
    if (!sim.areSetsIntact) return;
    const places: { name: string; space: string }[] = [];
    for (const space of sim.conditions.spaces) {
      for await (const page of inventoryPages(this.#lastProcess.node.data.client, { space }))
        for (const { name } of page) places.push({ name, space });
    }
    for (const { collections } of sim.sets) {
      const own = places.filter(({ name }) => collections.includes(name.split("#")[0] ?? ""));
      if (new Set(own.map(({ space }) => space)).size > 1)
        sim.violation(`a set is not in exactly one space: ${JSON.stringify(own)}`);
    }
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  get #lastProcess(): Process {
    const { process } = this.#lastMover;
    if (process === undefined) throw new Error("the last mover does not run");
    return process;
  }

  async #operate(process: Process): Promise<void> {
    while (!process.isClosing) {
      await sleep(process.clock, process.dice.between(100, 1_200));
      if (!this.#sim.isStormy || process.isClosing) continue;
      const calledAt = this.#sim.now;
      const round = Promise.race([
        this.#round(process).catch((error) => this.#failed(process, calledAt, error)),
        process.ended,
      ]);
      this.#rounds.add(round);
      await round;
      this.#rounds.delete(round);
    }
  }

  /** Begins a move, or comes back to the one that was interrupted. */
  async #round(process: Process): Promise<void> {
    const { machine, node, dice } = process;
    const interrupted = this.#movers.get(machine);
    const attempt = interrupted ?? (await this.#choose(process));
    if (attempt === undefined || !process.isAlive) return;
    this.#movers.set(machine, attempt);
    if (interrupted !== undefined && dice.chance(0.4)) {
      // Either side may be asked, but a space that has not heard of the move yet has nothing to call off.
      for (const space of dice.sample([attempt.from, attempt.to], 2)) {
        this.#sim.trace(`${machine.name} calls off the move in ${space}`);
        this.#strike(process, attempt);
        this.#sim.count(`cancelled: ${await cancelMove(node.data.client, space)}`);
      }
    } else await this.#move(process, attempt);
    if (!process.isAlive) return;
    this.#sim.trace(`${machine.name} is done`);
    this.#movers.set(machine, undefined);
    attempt.period.to = Math.min(attempt.period.to, this.#sim.now);
  }

  async #choose({ node, dice, machine }: Process): Promise<Attempt | undefined> {
    const sim = this.#sim;
    // Two movers often want the same set, and half of the time in the same space.
    const rival = [...this.#movers].find(([other]) => other !== machine)?.[1];
    const set = rival !== undefined && dice.chance(0.7) ? rival.set : dice.sample(sim.sets, 1)[0];
    if (set === undefined) return;
    const to =
      rival !== undefined && dice.chance(0.5) ? rival.to : dice.pick(sim.conditions.spaces);
    const { from, objections } = await planMove(node.data.client, { ...set, to });
    if (from === to) return;
    if (objections.length > 0 && sim.areSetsIntact)
      sim.violation(`the move of a whole set meets objections: ${objections.join(" ")}`);
    const period = sim.nemesis.noteMove();
    this.#periods.push(period);
    return { set, from, to, period };
  }

  async #move(process: Process, attempt: Attempt): Promise<void> {
    const sim = this.#sim;
    const { set, from, to } = attempt;
    const { drainMs, force, impatience } = this.#plan;
    const interruption = new AbortController();
    let latest: MoveStep["step"] | undefined;
    const reach = (step: MoveStep["step"]): void => {
      if (step === latest || !process.isAlive) return;
      latest = step;
      sim.trace(`${process.machine.name} moves ${set.collections[0]} to ${to}: ${step}`);
      for (const listener of sim.moveListeners) listener({ set, from, to, force, step });
      this.#strike(process, attempt);
      if (!sim.nemesis.isInOvertime && process.dice.chance(impatience))
        process.clock.after(this.#soonMs(), () => interruption.abort(new Interrupted()));
    };
    reach("beginning");
    await moveData(
      process.node.data.client,
      { ...set, to },
      { drainMs, force, signal: interruption.signal, onProgress: ({ step }) => reach(step) },
    );
    sim.count("moves");
  }

  /** Sometimes aims a fault at the requests that a mover is about to make, or at their answers. */
  #strike({ machine }: Process, { from, to }: Attempt): void {
    const sim = this.#sim;
    const dice = this.#dice;
    const [name] = dice.sample(this.#plan.strikes, 1);
    if (name === undefined || sim.nemesis.isInOvertime || !dice.chance(0.2)) return;
    const victim = strikesAtMover.includes(name) ? machine : undefined;
    const options = { victim, space: dice.pick([from, to]), ms: dice.between(50, 4_000) };
    void sim
      .sleep(this.#soonMs())
      .then(() => (sim.isStormy ? sim.inflict(name, options) : undefined));
  }

  /** A time within the next few round trips, in milliseconds. */
  #soonMs(): number {
    return this.#dice.between(0, 8 * this.#sim.conditions.latencyMsMax);
  }

  /** No mover is at work any more, so the data nodes have to end what is left. After a restore, they may not dare to. */
  async #expectMovesToEnd(): Promise<void> {
    const sim = this.#sim;
    const { client } = this.#lastProcess.node.data;
    for (const endMs = sim.now + abandonedMoveMsMax; sim.areSetsIntact; await sim.sleep(500)) {
      const isLate = sim.now >= endMs;
      const reading = sim.conditions.spaces.map((space) => readMove(client, space).catch(String));
      const left = (await Promise.all(reading)).find((move) => move !== undefined);
      if (left === undefined) return;
      if (isLate) return sim.violation(`an abandoned move has not ended: ${JSON.stringify(left)}`);
    }
  }

  /** Finishes or calls off every move that a space knows of. Returns true if there was none. */
  async #endMoves(): Promise<boolean> {
    const sim = this.#sim;
    const process = this.#lastProcess;
    const { client } = process.node.data;
    const { drainMs, force } = this.#plan;
    let isQuiet = true;
    for (const space of sim.conditions.spaces) {
      const calledAt = sim.now;
      try {
        const move = await readMove(client, space);
        if (move === undefined) continue;
        isQuiet = false;
        sim.trace(`the last mover finds in ${space}: ${JSON.stringify(move)}`);
        if (process.dice.chance(0.5)) sim.count(`cancelled: ${await cancelMove(client, space)}`);
        else
          await moveData(client, { ...move.set, from: move.from, to: move.to }, { drainMs, force });
      } catch (error) {
        isQuiet = false;
        this.#failed(process, calledAt, error);
      }
    }
    return isQuiet;
  }

  #failed({ machine, isAlive, isClosing }: Process, calledAt: number, error: unknown): void {
    const sim = this.#sim;
    if (!isAlive || isClosing) return;
    sim.trace(`${machine.name} fails: ${error}`);
    if (error instanceof Interrupted) return sim.count("interruptedMoves");
    if (!isMosaikError(error)) throw error;
    sim.count(`failedMoves: ${error.code}`);
    if (Object.hasOwn(error.data, "busy") && !this.#plan.force) return sim.count("busyMoves");
    const isAlone = this.#plan.movers === 1 && this.#plan.impatience === 0;
    if (isAlone && isCalm(sim.faultsExceptCalmMoves, calledAt, sim.now))
      sim.violation(`although there was no fault, a move has failed with ${error}`);
  }
}

/** The reason with which an operator interrupts a move. */
class Interrupted extends Error {}
