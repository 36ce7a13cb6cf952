import type { Clock } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation } from "@mosaik/simulator";
import type { Producer } from "@mosaik/streams";
import type { Account } from "./group-ledger.ts";
import type { GroupPlan } from "./group-plan.ts";
import type { KeyedItem } from "./progress-model.ts";

/** The release is rolled back after this many milliseconds, even if held and paused items have caused few crashes. */
const brokenMsMax = 90_000;
/** How long a call takes after the rollback, in milliseconds. An idle handler beside it is then noticed. */
const slowCallMs = 2_000;

/**
 * A crash loop for which no item is to blame: each call crashes its worker, until the release is rolled back. A
 * producer then closes beside healthy workers, and must lose nothing.
 */
export class BadRelease {
  readonly #sim: Simulation;
  readonly #plan: GroupPlan;
  readonly #dice: Dice;
  /** Each resolves when its worker has started again. */
  readonly #crashes: Promise<unknown>[] = [];
  #state: "broken" | "rolled-back" | "closing" = "broken";

  constructor(sim: Simulation, plan: GroupPlan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
  }

  async run(producer: Producer<KeyedItem>, account: Account, send: () => void): Promise<void> {
    const [sim, dice, { releaseCrashes, workers }] = [this.#sim, this.#dice, this.#plan];
    for (let left = dice.pick([1, 3, 3, 12]); left > 0; left--) send();
    await sim.until(() => this.#crashes.length >= releaseCrashes, brokenMsMax);
    this.#state = "rolled-back";
    await Promise.all(this.#crashes);
    await sim.expect(
      "the producer has all workers again",
      () => producer.consumers.length === workers.length,
    );
    await sim.sleep(dice.pick([0, 15_000, 40_000]));
    this.#state = "closing";
    sim.count("closesAfterCrashLoops");
    await account.process.machine.stop();
    if (account.unfinished.size > 0)
      sim.violation(
        `${account.process.machine.name} has lost ${account.unfinished.size} items by closing after a crash loop`,
      );
  }

  /** Must be awaited by each call of a handler. */
  async handle(machine: Machine, clock: Clock): Promise<void> {
    if (this.#state === "broken") {
      const ms = this.#dice.between(1, 2_000);
      this.#crashes.push(this.#sim.inflict("kill", { victim: machine, ms }));
      await new Promise(() => {});
    }
    // A closing producer waits for so slow a call only if the group is required.
    if (this.#state === "rolled-back" && this.#plan.isRequired) await sleep(clock, slowCallMs);
  }
}
