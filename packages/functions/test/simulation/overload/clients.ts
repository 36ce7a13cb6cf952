import type { Dice, Simulation } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Outcome, Renderers } from "./renderers.ts";

/** How many calls have had each outcome. */
export type Tally = Record<Outcome, number>;

interface PoolOptions {
  /** The number of the call whose query outlasts its timeout. */
  readonly slowCall?: number;
  /** The calls that begin within this many timeouts are not counted. */
  readonly warmUp?: number;
}

/** The ways in which applications call a function. */
export class Clients {
  /** How many calls all handlers together compute within a timeout. */
  readonly capacity: number;
  /** How many calls a pool keeps in flight. */
  readonly poolSize: number;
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
    this.poolSize = plan.handlers * this.#callsIn(plan.poolShare);
  }

  /** Keeps a fixed number of calls in flight, until it has made as many as the handlers compute in `timeouts`. */
  async pool(timeouts: number, { slowCall, warmUp = 0 }: PoolOptions = {}): Promise<Tally> {
    const { timeoutMs, queryMs } = this.#plan;
    const countsFrom = this.#sim.now + warmUp * timeoutMs;
    const outcomes: Outcome[] = [];
    let next = 0;
    const loop = async (): Promise<void> => {
      while (this.#sim.now < countsFrom) await this.#renderers.render();
      while (next < timeouts * this.capacity) {
        const query = next++ === slowCall ? 1.1 * timeoutMs : queryMs;
        outcomes.push(await this.#renderers.render({ query }));
      }
    };
    await Promise.all(Array.from({ length: this.poolSize }, loop));
    return tallyOf(outcomes);
  }

  /** Makes as many calls at once at the first handler as take this share of their timeout. */
  async batch(share: number): Promise<Tally> {
    const render = (): Promise<Outcome> => this.#renderers.render({ isPinned: true });
    return tallyOf(await Promise.all(Array.from({ length: this.#callsIn(share) }, render)));
  }

  /** Begins calls at random times, whether or not the earlier calls have ended. It resolves when the last has begun. Cached calls are not counted. */
  async offer(load: number, timeouts: number): Promise<{ readonly tally: Promise<Tally> }> {
    const calls: Promise<Outcome>[] = [];
    const endsAt = this.#sim.now + timeouts * this.#plan.timeoutMs;
    const { timeoutMs, cachedShare } = this.#plan;
    const gapMs = ((1 - cachedShare) * timeoutMs) / this.capacity / load;
    while (this.#sim.now < endsAt) {
      if (this.#dice.chance(cachedShare)) void this.#renderers.render({ query: "cached" });
      else calls.push(this.#renderers.render());
      await this.#sim.sleep(2 * this.#dice.next() * gapMs);
    }
    return { tally: Promise.all(calls).then(tallyOf) };
  }

  /** How many calls take this share of their timeout, if they are made at once at one handler. */
  #callsIn(share: number): number {
    const { timeoutMs, queryMs, callsPerTimeout } = this.#plan;
    return Math.round((share - queryMs / timeoutMs) * callsPerTimeout);
  }
}

function tallyOf(outcomes: readonly Outcome[]): Tally {
  const tally = { answered: 0, refused: 0, missed: 0 };
  for (const outcome of outcomes) tally[outcome]++;
  return tally;
}
