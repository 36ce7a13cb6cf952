import { GroupKey, groups } from "@mosaik/groups";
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
import { spoil, tolerate } from "./caller.ts";
import { BankModel } from "./model.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Readers } from "./readers.ts";
import {
  type Bank,
  type Books,
  defineBank,
  type NewBank,
  type Paid,
  type Release,
} from "./releases.ts";
import { Successors } from "./successors.ts";

/**
 * Three members keep the books of a bank, while an operator deploys releases and callers change all that they touch.
 * Guests without a disk run the same program.
 */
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
  readonly #readers: Readers;
  readonly #machines: Machine[];
  readonly #guests: Machine[];
  readonly #successors: Successors;
  /** The release that each machine starts next, and the last release that has joined there. */
  readonly #installed = new Map<Machine, Release>();
  readonly #lastJoined = new Map<Machine, Release>();
  /** The machines that have ever run the new version. The group must not switch before all have. */
  readonly #upgraded = new Set<Machine>();
  readonly #banks = new Map<Process | undefined, Bank>();
  readonly #calls = new Set<Promise<unknown>>();
  #isDraining = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#model = new BankModel(sim);
    this.#model.mayDiffer = plan.deploys === "careless";
    this.#readers = new Readers(sim, this.#model);
    const program = (process: Process) => this.#run(process);
    this.#machines = [0, 1, 2].map((slot) =>
      sim.addMachine({ name: `bank ${slot}`, keepsIdentity: true, program }),
    );
    this.#guests = plan.guests.map((kind, slot) => {
      const services = () => ({ groups: groups(kind === "spare" ? { storage: "memory" } : {}) });
      return sim.addMachine({ name: `${kind} ${slot}`, services, program });
    });
    this.#successors = new Successors(sim, plan, this.#machines, ({ process }) =>
      this.#banks.get(process),
    );
    // Observers do not hold the switch back, so they are upgraded first.
    if (plan.deploys === "correct")
      for (const guest of this.#guests) this.#installed.set(guest, "versioned");
  }

  get #all(): Machine[] {
    return [...this.#machines, ...this.#guests];
  }

  /** Starts the machines in any order. The longest pause would let the first of them found a group alone. */
  async start(): Promise<void> {
    for (const machine of this.#dice.sample(this.#all, this.#all.length)) {
      await machine.start();
      await this.#sim.sleep(this.#dice.pick([0, 0, 300, 4_000]));
    }
    await this.#untilSettled();
  }

  async act(): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    for (let round = 0; sim.isStormy; round++) {
      await sim.sleep(dice.between(1_000, 5_000));
      const changed = round % 2 === 0 ? "careless" : "reworded";
      if (this.#plan.deploys === "orderly") await this.#deployInOrder(changed);
      else if (this.#plan.deploys === "careless") await this.#deploy(changed);
      else {
        if (dice.chance(0.2)) await this.#deploy("extended");
        await this.#deploy(dice.pick(["versioned", "versioned", "reworded", "first"]));
        await this.#replaceGuest();
      }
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
      if (!this.#model.hasDiffered) await this.#readers.settle(this.#all);
      if (!this.#model.hasDiffered) await this.#successors.settle();
      return;
    }
    sim.violation("after a minute, the members neither agree nor report a difference");
  }

  check(): Iterable<string> {
    return [...this.#model.check(), ...this.#readers.check()];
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

  /** Restarts a guest, which then has no state. Only the members can tell it that its release is wrong. */
  #replaceGuest(): Promise<void> {
    const victim = this.#dice.pick(this.#guests);
    this.#installed.set(victim, this.#dice.chance(0.25) ? "extended" : "versioned");
    return this.#sim.inflict("restart", { victim, ms: 100 });
  }

  /** Closes all members right after the last acknowledgement, and starts them with another release. */
  async #deployInOrder(release: Release): Promise<void> {
    this.#isDraining = true;
    const { process } = this.#dice.pick(this.#machines);
    const bank = this.#banks.get(process);
    await Promise.all([...this.#calls, process && bank && this.#pay(process, bank)]);
    await Promise.all(this.#all.map((machine) => machine.stop()));
    for (const machine of this.#all) this.#installed.set(machine, release);
    await Promise.all(this.#all.map((machine) => machine.start()));
    await this.#untilSettled();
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
    const release = this.#installed.get(machine) ?? "first";
    const bank = await this.#join(process, release);
    if (bank === undefined) return;
    this.#readers.run(process, bank, { isFresh: this.#guests.includes(machine) });
    bank.status.subscribe(({ members }) => {
      const me = members.find(({ peer }) => peer === machine.peer);
      const kind = this.#plan.guests[this.#guests.indexOf(machine)];
      if (me && kind === "observer") this.#sim.violation(`${machine.name} has become a member`);
      if (me?.voting && kind === "spare") this.#sim.violation(`${machine.name} votes`);
    });
    node.status.subscribe(({ problems }) => {
      if (process.isAlive && problems.some(({ name }) => name === "group.command-failed"))
        this.#model.reportsFailure(process);
      if (!process.isAlive || !reportsDivergence(machine)) return;
      this.#sim.count("divergences");
      this.#model.alarmed(process, "the members disagree");
    });
    const noteHalt = (): void => {
      const { state, reason = "" } = bank.status.value;
      if (state !== "halted" || !process.isAlive || recent.length === 0) return;
      recent.length = 0;
      if (release === "extended") return this.#withdraw(machine);
      if (this.#rollsForward(process, reason)) return;
      this.#sim.count("halts");
      this.#model.alarmed(process, reason);
      this.#model.mayForget(machine);
    };
    bank.status.subscribe(noteHalt);
    // A caller does not wait until the other machines have started.
    if (process.life === 1 && dice.chance(0.3)) this.#track(process, this.#pay(process, bank));
    for (noteHalt(); recent.length > 0 && !process.isClosing; await sleep(clock, 100)) {
      recent.unshift([]);
      this.#model.mustRemember(machine, recent.splice(10).flat());
      if (!this.#sim.isStormy || this.#isDraining || !dice.chance(this.#plan.load)) continue;
      for (let left = dice.between(1, 3); left > 0; left--) {
        const isNew = release === "versioned" && dice.chance(0.3);
        const paid = this.#pay(process, bank, isNew ? "wire" : "pay").then(
          (ids) => void recent[0]?.push(...ids),
        );
        this.#track(process, paid);
      }
      spoil((await bank.query("books").catch(tolerate))?.value);
      if (release === "versioned") await this.#askVersion(bank);
    }
  }

  #track({ ended }: Process, paid: Promise<unknown>): void {
    const call = Promise.race([paid, ended]).finally(() => this.#calls.delete(call));
    this.#calls.add(call);
  }

  /** Joins with the installed release. If that is refused, the operator restarts the machine with another. */
  async #join(process: Process, release: Release): Promise<Bank | undefined> {
    const { machine, node } = process;
    const hasDisk = this.#machines.includes(machine);
    this.#sim.trace(`${machine.name} runs the ${release} release`);
    try {
      const definition = defineBank(release, (payment, paid, term) => {
        if (!process.isAlive) return;
        if (release === "extended")
          this.#sim.violation(`${machine.name} applies with an added field`);
        this.#model.applied(process, payment, paid);
        if (paid) this.#readers.applied(paid, term);
      });
      const bank = await node.groups.join(definition, {
        key: GroupKey.of(new Uint8Array(16).fill(1)),
        founders: 3,
        ...this.#successors.optionsOf(machine),
        tuning: { snapshotEntries: this.#plan.snapshotEntries, snapshotTrailing: 10 },
      });
      if (!process.isAlive || process.isClosing) return undefined;
      this.#model.joined(process);
      if (release !== "extended") this.#lastJoined.set(machine, release);
      else if (hasDisk) this.#sim.violation(`${machine.name} opens its folder with an added field`);
      if (release === "versioned" && hasDisk) this.#upgraded.add(machine);
      this.#banks.set(process, bank);
      return bank;
    } catch (error) {
      if (!isMosaikError(error, "INCOMPATIBLE") || !process.isAlive) throw error;
      if (release === "extended") return void this.#withdraw(machine);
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

  /** Goes back from the release that adds a field, which was refused as it should be. */
  #withdraw(machine: Machine): void {
    this.#sim.count(
      this.#guests.includes(machine) ? "fieldsRefusedByMembers" : "fieldsRefusedByFolders",
    );
    this.#restartWith(machine, this.#lastJoined.get(machine) ?? "first");
  }

  #restartWith(victim: Machine, release: Release): void {
    this.#installed.set(victim, release);
    void this.#sim.inflict("restart", { victim, ms: 100 });
  }

  /** Asks a query that the first version lacks. */
  async #askVersion(bank: Bank): Promise<void> {
    const answer = await withNewNames(bank).query("version").catch(tolerate);
    if (answer && (answer.value === 1 || this.#upgraded.size < this.#machines.length))
      this.#sim.violation("a new query was answered before the switch");
  }

  /** Makes a payment, and returns its id if it was acknowledged. */
  async #pay(process: Process, bank: Bank, name: "pay" | "wire" = "pay"): Promise<string[]> {
    this.#sim.count("calls");
    const id = String(this.#sim.counts["calls"]);
    const payment = { id, amounts: [process.dice.between(-50, 50)] };
    this.#model.sent(payment);
    const isKnown = name === "pay" || bank.status.value.machineVersion === 2;
    const call =
      name === "pay" ? bank.execute(name, payment) : withNewNames(bank).execute(name, payment);
    spoil(payment);
    let paid: Paid | undefined;
    try {
      paid = await call;
    } catch (error) {
      if (isMosaikError(error, "INCOMPATIBLE") && error.detail === "rollout") {
        if (isKnown) this.#sim.violation(`"${name}" was refused although its version is in force`);
        this.#model.refused(id);
      }
      const hasRun = isMosaikError(error, "REJECTED") || isMosaikError(error, "HANDLER_FAILED");
      if (!hasRun) return tolerate(error) ?? [];
      this.#model.failed(id, error.code);
    }
    if (!process.isAlive) return [];
    this.#model.acknowledged(id, paid);
    if (paid) this.#readers.acknowledged(paid);
    if (name === "wire") this.#sim.count("newCommands");
    spoil(paid);
    return [id];
  }
}

function withNewNames(bank: Bank): NewBank {
  return bank as unknown as NewBank; // the release is chosen at run time, and the caller has checked it
}

function reportsDivergence({ process }: Machine): boolean {
  const problems = process?.node.status.value.problems ?? [];
  return problems.some(({ name }) => name === "group.diverged");
}
