// Workflows that keep their id from one round to the next, and the model that accounts for their signals.
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import {
  defineQueue,
  defineSignal,
  type JobStatus,
  type JobStep,
  type JobWorker,
  type Queue,
} from "../../../../src/jobs/index.ts";
import { collect } from "../../setup.ts";
import { insist } from "../../simulation/expectations.ts";
import { lossesMax } from "./model.ts";

/**
 * The ids of the jobs. A `continued` job adds its next round itself, and is sent its signals with `signal`. The others
 * are sent theirs with `signalOrAdd`: a `digest` takes a few and returns, and a `deaf` job takes none.
 */
const accounts = ["continued", "digest", "deaf"] as const;
type Account = (typeof accounts)[number];

/** The value of a job is the number of signals that it takes at most. */
export const Accounts = defineQueue("round-accounts", { schema: z.number() });
/** A queue without workers, in which the rounds leave the values of their signals. */
export const Bookings = defineQueue("round-bookings", { schema: z.number() });
const Deposit = defineSignal("deposit", { schema: z.number() });

/** Starts a worker for the rounds. */
export function workOnRounds({ node, clock }: Process, leaseMs: number): JobWorker {
  return Accounts.createHandle(node.data.client).work(
    async (count, run) => {
      const isContinued = run.id === "continued";
      for (let at = 0; at < count; at++) {
        const timeoutMs = isContinued ? undefined : 100;
        const deposit = await run.waitForSignal(Deposit, { name: `deposit:${at}`, timeoutMs });
        if (deposit.timedOut) break;
        await run.step(`book:${at}`, (step) =>
          step.transaction((tx) => tx.open(Bookings).add(deposit.value)),
        );
      }
      if (isContinued) {
        await run.step("next round", (step) =>
          step.transaction((tx) => tx.open(Accounts).add(count, { id: run.id, replace: true })),
        );
      }
      // Signals also arrive while the next round is waiting, and just as this one ends.
      await run.step("close", () => sleep(clock, 150));
    },
    { concurrency: 2, leaseMs, steps: ["deposit:*", "book:*", "next round", "close"] },
  );
}

/** Sends signals to the rounds, some of them twice, and checks what has become of each. */
export class Rounds {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  /** The value of a signal is its place in this list. Each is sent until the answer is certain. */
  readonly #sent: { readonly account: Account; isAccepted: boolean }[] = [];
  readonly #ends = new Map<Account, { job: JobStatus | undefined; timeline: JobStep[] }>();
  #booked: (number | undefined)[] = [];
  #isOver = false;

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
  }

  /** Resolves when all signals are sent, and no job has anything left to do. */
  async act({ data }: Process["node"]): Promise<void> {
    const queue = Accounts.createHandle(data.client);
    await insist(this.#sim, () => queue.add(this.#dice.between(1, 3), { id: "continued" }));
    await Promise.all(accounts.map((account) => this.#feed(queue, account)));
  }

  /** Reads what has been booked, and what the last job with each id has. */
  async settle({ data }: Process["node"]): Promise<void> {
    const sim = this.#sim;
    const queue = Accounts.createHandle(data.client);
    this.#isOver = true;
    const bookings = Bookings.createHandle(data.client);
    const booked = await insist(sim, () => collect(bookings.jobs("waiting")));
    this.#booked = booked.map(({ value }) => value);
    for (const account of accounts) {
      const job = await insist(sim, () => queue.get(account));
      this.#ends.set(account, { job, timeline: await insist(sim, () => queue.steps(account)) });
    }
  }

  /** Every accepted signal is booked once and in order, unless a dead letter keeps it. No other signal is. */
  *check(): Generator<string> {
    this.#sim.count("signalsAcrossRounds", this.#booked.length);
    for (const [account, { job, timeline }] of this.#ends) {
      const accepted = this.#sent.flatMap((sent, value) =>
        sent.account === account && sent.isAccepted ? [value] : [],
      );
      const booked = this.#booked.filter((value) => this.#sent[value ?? -1]?.account === account);
      const kept = timeline
        .filter(({ kind, state }) => kind === "signal" && state !== "waiting")
        .map(({ result }) => result)
        .filter((value) => typeof value === "number" && !booked.includes(value))
        .sort((a, b) => Number(a) - Number(b));
      const isDeadLetter = job?.state === "failed";
      if (String([...booked, ...(isDeadLetter ? kept : [])]) !== String(accepted))
        yield `the ${account} job has accepted the signals ${accepted}, but has booked ${booked} and is ${job?.state} with ${kept}`;
      if (isDeadLetter && account !== "deaf" && job.losses < lossesMax)
        yield `the ${account} job has failed with ${job.error}`;
    }
  }

  async #feed(queue: Queue<number>, account: Account): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    const own: number[] = [];
    for (let left = account === "deaf" ? 2 : dice.between(3, 7); left > 0; left--) {
      await sim.sleep(dice.pick([0, 0, dice.between(0, 400)]));
      const sent = { account, isAccepted: false };
      const value = this.#sent.push(sent) - 1;
      own.push(value);
      sent.isAccepted = await this.#send(queue, account, value);
      // A provider delivers a webhook again, perhaps rounds later.
      if (dice.chance(0.3)) await this.#send(queue, account, dice.pick(own));
    }
    while (!this.#isOver) {
      const job = await insist(sim, () => queue.get(account));
      const isAsleep = account === "continued" && job?.state === "sleeping" && !job.hasSuccessor;
      // A step that waits for its next attempt sleeps too.
      const waits = isAsleep ? await insist(sim, () => queue.steps(account)) : [];
      if (waits.some(({ kind, state }) => kind === "signal" && state === "waiting")) {
        const again = await insist(sim, () => queue.get(account));
        if (again?.version === job?.version) return;
      }
      if (job?.state === "completed" || job?.state === "failed") return;
      await sim.sleep(250);
    }
  }

  async #send(queue: Queue<number>, account: Account, value: number): Promise<boolean> {
    const options = { id: `deposit ${value}` };
    const job = { value: account === "deaf" ? 0 : this.#dice.between(1, 3) };
    this.#sim.trace(`deposit ${value} to the ${account} job`);
    try {
      return await insist(this.#sim, () =>
        account === "continued"
          ? queue.signal(account, Deposit, value, options)
          : queue.signalOrAdd(account, Deposit, value, job, options).then(() => true),
      );
    } catch (error) {
      if (isMosaikError(error, "REJECTED") && error.data?.["reason"] === "failed") return false;
      throw error;
    }
  }
}
