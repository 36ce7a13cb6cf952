import type { Dice, Simulation } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Outcome, Renderers } from "./renderers.ts";

/** How many calls have had each outcome. */
export type Tally = Record<Outcome, number>;

/** The ways in which applications call a function. */
export class Clients {
  /** How many calls all handlers together compute within a timeout. */
  readonly capacity: number;
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #renderers: Renderers;
  readonly #dice: Dice;

  constructor(sim: Simulation, plan: Plan, renderers: Renderers, dice: Dice) {
    this.capacity = plan.handlers * plan.callsPerTimeout;
    this.#sim = sim;
    this.#plan = plan;
    this.#renderers = renderers;
    this.#dice = dice;
  }

  /** Keeps a fixed number of calls in flight. The query of the call with the number `slowCall` outlasts its timeout. */
  async pool(share: number, timeouts: number, slowCall?: number): Promise<Tally> {
    const outcomes: Outcome[] = [];
    let next = 0;
    const loop = async (): Promise<void> => {
      while (next < timeouts * this.capacity) {
        const queryMs = next++ === slowCall ? 1.1 * this.#plan.timeoutMs : undefined;
        outcomes.push(await this.#renderers.render(queryMs));
      }
    };
    await Promise.all(Array.from({ length: this.#callsIn(share) }, loop));
    return tallyOf(outcomes);
  }

  /** Makes as many calls at once as take this share of their timeout. */
  async batch(share: number): Promise<Tally> {
    const calls = Array.from({ length: this.#callsIn(share) }, () => this.#renderers.render());
    return tallyOf(await Promise.all(calls));
  }

  /** Begins calls at random times, whether or not the earlier calls have ended. It resolves when the last has begun. */
  async offer(load: number, timeouts: number): Promise<{ readonly tally: Promise<Tally> }> {
    const calls: Promise<Outcome>[] = [];
    const endsAt = this.#sim.now + timeouts * this.#plan.timeoutMs;
    const gapMs = this.#plan.timeoutMs / this.capacity / load;
    while (this.#sim.now < endsAt) {
      calls.push(this.#renderers.render());
      await this.#sim.sleep(2 * this.#dice.next() * gapMs);
    }
    return { tally: Promise.all(calls).then(tallyOf) };
  }

  /** How many calls take this share of their timeout, if they are made at once. */
  #callsIn(share: number): number {
    return Math.round((share - this.#plan.queryMs / this.#plan.timeoutMs) * this.capacity);
  }
}

function tallyOf(outcomes: readonly Outcome[]): Tally {
  const tally = { answered: 0, refused: 0, missed: 0 };
  for (const outcome of outcomes) tally[outcome]++;
  return tally;
}
