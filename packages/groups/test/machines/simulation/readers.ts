import type { GroupLeadership } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { spoil, tolerate } from "./caller.ts";
import type { BankModel } from "./model.ts";
import type { Bank, Paid, Summary } from "./releases.ts";

/**
 * Reads, watches and leads in every process. Answers are judged until some payment has had two results.
 *
 * 1. A process without stored state first reads all that was acknowledged before it joined.
 * 2. A watch yields states that have existed, in their order and once each, and ends at the latest state.
 *    That also holds for a second watch of the same query, which is never slow. Both overwrite their answers.
 * 3. A run of `lead` sees all payments of earlier terms. Its token belongs to one process, and never falls on a machine.
 * 4. The runs of a process never overlap, and are aborted when the leadership ends. In the end, one run is at work.
 */
export class Readers {
  readonly #sim: Simulation;
  readonly #model: BankModel;
  /** The balance after each number of payments, with the term of the last payment. */
  readonly #history = [{ balance: 0, term: 0 }];
  /** The number of payments in the last answer of each watch. */
  readonly #watched = new Map<Process | undefined, number>();
  readonly #watchedQuickly = new Map<Process | undefined, number>();
  readonly #leaders = new Map<number, Process>();
  readonly #runs = new Map<Process | undefined, AbortSignal>();
  /** What each run has read when it began. */
  readonly #takeovers: { readonly token: number; readonly payments: number }[] = [];
  #acknowledged = 0;

  constructor(sim: Simulation, model: BankModel) {
    this.#sim = sim;
    this.#model = model;
  }

  applied({ receipt: { number, balance } }: Paid, term: number): void {
    this.#history[number + 1] ??= { balance, term };
  }

  acknowledged({ receipt }: Paid): void {
    this.#acknowledged = Math.max(this.#acknowledged, receipt.number + 1);
  }

  run(process: Process, bank: Bank, { isFresh }: { readonly isFresh: boolean }): void {
    const least = isFresh ? this.#acknowledged : 0;
    void bank.query("summary").then(({ value }) => this.#read(process, value, least), tolerate);
    void this.#watch(process, bank, least, "slow");
    void this.#watch(process, bank, least, "quick");
    bank
      .lead((leadership) => this.#lead(process, bank, leadership))
      .then(() => this.#blame(process, "has seen `lead` resolve"), tolerate);
    if (least > 0) this.#sim.count("freshReaders");
  }

  async settle(machines: readonly Machine[]): Promise<void> {
    await this.#sim.expect("every watch has yielded the latest answer", () =>
      [this.#watched, this.#watchedQuickly].every((watched) =>
        machines.every(({ process }) => watched.get(process) === this.#history.length - 1),
      ),
    );
    const isAtWork = ({ process }: Machine) => this.#runs.get(process)?.aborted === false;
    await this.#sim.expect("one leader is at work", () => machines.filter(isAtWork).length === 1);
  }

  *check(): Generator<string> {
    if (this.#model.hasDiffered) return;
    for (const { token, payments } of this.#takeovers) {
      const due = this.#history.findLastIndex(({ term }) => term < token);
      if (payments < due)
        yield `the leader of term ${token} saw ${payments} of the ${due} payments of earlier terms`;
    }
  }

  #read(process: Process, { payments, balance }: Summary, least: number): void {
    if (this.#model.hasDiffered) return;
    if (this.#history[payments]?.balance !== balance)
      this.#blame(process, `reads a balance of ${balance} that payment ${payments} did not leave`);
    if (payments < least)
      this.#blame(process, `first reads ${payments} of ${least} acknowledged payments`);
  }

  /** Begins again only until the first answer, because a watch must outlast every fault from then on. */
  async #watch(process: Process, bank: Bank, least: number, pace: "slow" | "quick"): Promise<void> {
    const watched = pace === "slow" ? this.#watched : this.#watchedQuickly;
    const { clock, dice } = process;
    for (; !watched.has(process) && !process.isClosing; await sleep(clock, 500)) {
      try {
        for await (const { value } of bank.watch("summary")) {
          this.#read(process, value, least);
          const last = watched.get(process) ?? -1;
          if (value.payments <= last && !this.#model.hasDiffered)
            this.#blame(process, `watches payment ${value.payments} after payment ${last}`);
          watched.set(process, value.payments);
          this.#sim.count("watchedAnswers");
          spoil(value);
          if (pace === "slow" && dice.chance(0.2)) await sleep(clock, dice.between(10, 2_000));
        }
      } catch (error) {
        tolerate(error);
      }
    }
  }

  /** Works until it is aborted. In a storm, it may throw, hand the leadership over, and be slow to end. */
  async #lead(process: Process, bank: Bank, { signal, token }: GroupLeadership): Promise<void> {
    const [sim, { clock, dice }] = [this.#sim, process];
    if (!process.isAlive) return;
    if (this.#runs.has(process)) this.#blame(process, "has two runs of `lead` at once");
    this.#checkToken(process, token);
    this.#runs.set(process, signal);
    try {
      const { value } = await bank.query("summary");
      this.#takeovers.push({ token, payments: value.payments });
      for (; !signal.aborted; await sleep(clock, 200)) {
        const { role, term, members } = bank.status.value;
        if (role !== "leader" || term !== token)
          this.#blame(process, `works on after term ${token}`);
        if (!sim.isStormy) continue;
        if (dice.chance(0.05)) {
          sim.count("failedRuns");
          throw new Error("the leader's work has failed");
        }
        if (dice.chance(0.1))
          bank
            .transferLeadership(dice.pick(members.filter(({ voting }) => voting)).peer)
            .catch((error) => isMosaikError(error, "REJECTED") || tolerate(error));
      }
      if (process.isClosing || !dice.chance(0.5)) return;
      sim.count("slowRuns");
      await sleep(clock, dice.between(500, 4_000));
    } finally {
      this.#runs.delete(process);
    }
  }

  #checkToken(process: Process, token: number): void {
    for (const [used, user] of this.#leaders) {
      if (used === token && user !== process) this.#blame(process, `shares the token ${token}`);
      if (used > token && user.machine === process.machine)
        this.#blame(process, `gets the token ${token} after ${used}`);
    }
    this.#leaders.set(token, process);
  }

  #blame({ isAlive, machine }: Process, what: string): void {
    if (isAlive) this.#sim.violation(`${machine.name} ${what}`);
  }
}
