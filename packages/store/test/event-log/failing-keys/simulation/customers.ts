import { isMosaikError } from "@mosaik/primitives";
import { inBatches } from "@mosaik/primitives/internal";
import type { Dice, Process } from "@mosaik/simulator";
import type { EventLog } from "../../../../src/replay/event-log/index.ts";
import { expectedCodes } from "../../../jobs/simulation/expectations.ts";
import { range } from "../../setup.ts";
import type { EventFacts, Stage, Value } from "../../simulation/journal.ts";
import { type Plan, settings } from "./plan.ts";

/** The keys of a seed, as customers whose endpoints get the events of a log. Most of those endpoints are down. */
export class Customers {
  readonly healthy: readonly string[] = range(0, settings.healthyKeys).map((at) => `healthy ${at}`);
  /** Two halves of the failing keys with the longest backlogs. Only the first may recover before the end. */
  readonly flaky: readonly string[] = range(0, 15).map((at) => `failing ${2 * at}`);
  readonly hopeless: readonly string[] = range(0, 15).map((at) => `failing ${2 * at + 1}`);
  /** The keys whose events fail at present. */
  readonly down: Set<string>;
  readonly #stage: Stage<Plan>;
  readonly #dice: Dice;

  constructor(stage: Stage<Plan>, dice: Dice) {
    this.#stage = stage;
    this.#dice = dice;
    this.down = new Set(stage.plan.backlogs.map((_, at) => `failing ${at}`));
  }

  /** The keys of the planned backlogs, or of a share of them, mixed with each other and with some healthy keys. */
  drawKeys(share: number): string[] {
    const dice = this.#dice;
    const bursts: string[][] = [];
    for (const [at, backlog] of this.#stage.plan.backlogs.entries()) {
      for (let left = Math.floor(backlog * share + dice.next()); left > 0; ) {
        const length = dice.chance(0.1) ? dice.between(1, Math.min(left, 20)) : 1;
        bursts.push(Array.from({ length }, () => `failing ${at}`));
        if (dice.chance(0.03)) bursts.push([dice.pick(this.healthy)]);
        left -= length;
      }
    }
    return dice.sample(bursts, bursts.length).flat();
  }

  /** Appends an event for each key. It does not repeat what a fault or a full space has made fail. */
  async append(
    process: Process,
    log: EventLog<Value>,
    keys: readonly string[],
  ): Promise<EventFacts[]> {
    const { sim, journal } = this.#stage;
    const events = keys.map((key) => this.#invent(process, key));
    const limits = { itemsMax: this.#dice.between(100, 250) };
    for (const batch of inBatches(events, limits)) {
      try {
        const results = await log.appendMany(
          batch.map(({ serial, key }) => ({ value: { serial, padding: "" }, key })),
        );
        for (const [at, event] of batch.entries()) {
          journal.place(event, results[at]?.offset ?? -1);
          event.confirmedAt = sim.now;
        }
      } catch (error) {
        if (!isMosaikError(error) || ![...expectedCodes, "QUOTA_EXCEEDED"].includes(error.code))
          throw error;
      }
    }
    return events;
  }

  #invent(process: Process, key: string): EventFacts {
    const { sim, journal } = this.#stage;
    const event: EventFacts = {
      serial: journal.events.length,
      id: undefined,
      key,
      paddingLength: 0,
      behaviour: "quick",
      isInTransaction: false,
      process,
      beganAt: sim.now,
      calls: 1,
      refusals: 0,
    };
    journal.events.push(event);
    return event;
  }
}
