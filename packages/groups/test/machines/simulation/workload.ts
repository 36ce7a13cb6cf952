import { type Group, GroupKey } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type {
  Dice,
  FaultName,
  Machine,
  Process,
  Program,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { BankModel } from "./model.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import {
  type BankMachine,
  type Books,
  defineBank,
  type Paid,
  type Release,
} from "./releases.ts";

type Bank = Group<BankMachine>;

/** Three members keep the books of a bank, while an operator deploys releases and callers change all that they touch. */
export const machines: Workload<Plan> = {
  name: "machines",
  plan: drawPlan,
  conditions: ({ faults }) => ({ dataNodes: 0, faults, faultEveryMs: 4_000, stormMs: 15_000 }),
  plantedBugs,
  create: (sim, plan, dice) => new Banks(sim, plan, dice),
};

class Banks implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #model: BankModel;
  readonly #machines: Machine[];
  /** The release that each machine starts next, and the last release that has joined there. */
  readonly #installed = new Map<Machine, Release>();
  readonly #lastJoined = new Map<Machine, Release>();
  /** The machines that have ever run the new version. The group must not switch before all have. */
  readonly #upgraded = new Set<Machine>();
  readonly #banks = new Map<Process | undefined, Bank>();
  readonly #calls = new Set<Promise<void>>();
  #isDraining = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#model = new BankModel(sim);
    this.#model.mayDiffer = plan.deploys === "careless";
    const program = (process: Process) => this.#run(process);
    this.#machines = [0, 1, 2].map((slot) =>
      sim.addMachine({ name: `bank ${slot}`, keepsIdentity: true, program }),
    );
  }

  async start(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.start()));
    await this.#untilSettled();
  }

  async act(): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    for (let round = 0; sim.isStormy; round++) {
      await sim.sleep(dice.between(1_000, 5_000));
      const changed = round % 2 === 0 ? "careless" : "reworded";
      if (this.#plan.deploys === "orderly") await this.#deployInOrder(changed);
      else if (this.#plan.deploys === "careless") await this.#deploy(changed);
      else await this.#deploy(dice.pick(["versioned", "versioned", "reworded", "first"]));
    }
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    await Promise.all(this.#calls);
    await sim.sleep(10_000); // time for a false alarm
    if (!this.#model.hasDiffered) await this.#untilSettled();
    for (const endMs = sim.now + 50_000; sim.now < endMs; await sim.sleep(1_000)) {
      const running = this.#machines.filter(
        ({ process }) => this.#banks.get(process)?.status.value.state !== "halted",
      );
      if (running.length < 2) return; // the others have halted, and nothing can be read without them
      const answers = await Promise.all(running.map((machine) => this.#read(machine)));
      if (!answers.every((books) => books !== undefined)) continue;
      const distinct = new Set(answers.map(({ receipts }) => JSON.stringify([...receipts])));
      if (distinct.size > 1 && !running.every(reportsDivergence)) continue;
      for (const books of answers) this.#model.audit(books);
      if (answers.some(({ version }) => version === 2)) sim.count("switches");
      return;
    }
    sim.violation("after a minute, the members neither agree nor report a difference");
  }

  check(): Iterable<string> {
    return this.#model.check();
  }

  /** Replaces the release of some machines, at once or in turn, without regard for calls and faults. */
  async #deploy(release: Release): Promise<void> {
    const dice = this.#dice;
    const how = dice.pick<FaultName>(["restart", "kill", "power-loss"]);
    const isRolling = dice.chance(0.5);
    for (const victim of dice.sample(this.#machines, dice.pick([1, 2, 3, 3]))) {
      this.#installed.set(victim, release);
      const restarted = this.#sim.inflict(how, { victim, ms: dice.between(50, 1_000) });
      if (isRolling) await restarted;
    }
  }

  /** Closes all members right after the last acknowledgement, and starts them with another release. */
  async #deployInOrder(release: Release): Promise<void> {
    this.#isDraining = true;
    const { process } = this.#dice.pick(this.#machines);
    const bank = this.#banks.get(process);
    await Promise.all([...this.#calls, process && bank && this.#pay(process, bank)]);
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    for (const machine of this.#machines) this.#installed.set(machine, release);
    await this.start();
    this.#isDraining = false;
    this.#sim.count("orderlyDeploys");
  }

  #untilSettled(): Promise<void> {
    return this.#sim.expect("the banks have settled", () =>
      this.#machines.every(({ process }) => this.#banks.get(process)?.status.value.settled),
    );
  }

  async #read({ process }: Machine): Promise<Books | undefined> {
    const answer = this.#banks.get(process)?.query("books", undefined, { consistency: "strong" });
    return (await answer?.catch(tolerate))?.value;
  }

  #run(process: Process): Program {
    /** The ids that the process has acknowledged, by tenths of a second of its running time, with the latest first. */
    const recent: string[][] = [[]];
    this.#serve(process, recent).catch((error: unknown) => {
      if (process.isAlive && !process.isClosing) throw error;
    });
    return {
      ended: (isCrash) => {
        // A member that differs from the others takes no snapshot when it closes.
        if (!isCrash && !this.#model.hasDiffered)
          this.#model.mustRemember(process.machine, recent.flat());
      },
    };
  }

  async #serve(process: Process, recent: string[][]): Promise<void> {
    const { machine, node, clock, dice } = process;
    const bank = await this.#join(process);
    if (bank === undefined) return;
    node.status.subscribe(() => {
      if (!process.isAlive || !reportsDivergence(machine)) return;
      this.#sim.count("divergences");
      this.#model.alarmed(process, "the members disagree");
    });
    const noteHalt = (): void => {
      const { state, reason = "" } = bank.status.value;
      if (state !== "halted" || !process.isAlive || recent.length === 0) return;
      recent.length = 0;
      if (this.#rollsForward(process, reason)) return;
      this.#sim.count("halts");
      this.#model.alarmed(process, reason);
      this.#model.mayForget(machine);
    };
    bank.status.subscribe(noteHalt);
    for (noteHalt(); recent.length > 0 && !process.isClosing; await sleep(clock, 100)) {
      recent.unshift([]);
      this.#model.mustRemember(machine, recent.splice(10).flat());
      if (!this.#sim.isStormy || this.#isDraining || !dice.chance(this.#plan.load)) continue;
      for (let left = dice.between(1, 3); left > 0; left--) {
        const paid = this.#pay(process, bank).then((ids) => void recent[0]?.push(...ids));
        const call = Promise.race([paid, process.ended]).finally(() => this.#calls.delete(call));
        this.#calls.add(call);
      }
      spoil((await bank.query("books").catch(tolerate))?.value);
    }
  }

  /** Joins with the installed release. If that is refused, the operator restarts the machine with another. */
  async #join(process: Process): Promise<Bank | undefined> {
    const { machine, node } = process;
    const release = this.#installed.get(machine) ?? "first";
    this.#sim.trace(`${machine.name} runs the ${release} release`);
    try {
      const definition = defineBank(release, (payment, paid) => {
        if (process.isAlive) this.#model.applied(process, payment, paid);
      });
      const bank = await node.groups.join(definition, {
        key: GroupKey.of(new Uint8Array(16).fill(1)),
        founders: 3,
        tuning: { snapshotEntries: this.#plan.snapshotEntries, snapshotTrailing: 10 },
      });
      if (!process.isAlive || process.isClosing) return undefined;
      this.#model.joined(process);
      this.#lastJoined.set(machine, release);
      if (release === "versioned") this.#upgraded.add(machine);
      this.#banks.set(process, bank);
      return bank;
    } catch (error) {
      if (!isMosaikError(error, "INCOMPATIBLE") || !process.isAlive) throw error;
      if (this.#rollsForward(process, error.message)) return undefined;
      this.#sim.count("refusals");
      this.#model.alarmed(process, error.message);
      const old = this.#lastJoined.get(machine) ?? release;
      if (old === release) this.#sim.violation(`${machine.name} refuses its old release`);
      this.#restartWith(machine, old);
      return undefined;
    }
  }

  /** Installs the new version again if a rollback has come too late, and returns whether it has. */
  #rollsForward({ machine }: Process, reason: string): boolean {
    if (!reason.includes("version 2") || this.#upgraded.size < this.#machines.length) return false;
    this.#sim.count("lateRollbacks");
    this.#restartWith(machine, "versioned");
    return true;
  }

  #restartWith(victim: Machine, release: Release): void {
    this.#installed.set(victim, release);
    void this.#sim.inflict("restart", { victim, ms: 100 });
  }

  /** Makes a payment, and returns its id if it was acknowledged. */
  async #pay(process: Process, bank: Bank): Promise<string[]> {
    this.#sim.count("calls");
    const id = String(this.#sim.counts["calls"]);
    const payment = { id, amounts: [process.dice.between(-50, 50)] };
    this.#model.sent(payment);
    const call = bank.execute("pay", payment);
    spoil(payment);
    let paid: Paid | undefined;
    try {
      paid = await call;
    } catch (error) {
      if (!isMosaikError(error, "REJECTED")) return tolerate(error) ?? [];
    }
    if (!process.isAlive) return [];
    this.#model.acknowledged(id, paid);
    spoil(paid);
    return [id];
  }
}

function reportsDivergence({ process }: Machine): boolean {
  const problems = process?.node.status.value.problems ?? [];
  return problems.some(({ name }) => name === "group.diverged");
}

/** Overwrites every number in a value. */
function spoil(value: unknown): void {
  if (value instanceof Map) value.forEach(spoil);
  if (typeof value !== "object" || value === null) return;
  for (const [key, item] of Object.entries(value)) {
    if (typeof item === "number") Reflect.set(value, key, 1_000_000);
    else spoil(item);
  }
}

/** Lets the errors pass that faults and halts cause. */
function tolerate(error: unknown): undefined {
  const codes = [
    "CLOSED",
    "HALTED",
    "INCOMPATIBLE",
    "NO_QUORUM",
    "UNKNOWN_OUTCOME",
    "TIMEOUT",
    "UNAVAILABLE",
  ];
  if (!isMosaikError(error) || !codes.includes(error.code)) throw error;
}
