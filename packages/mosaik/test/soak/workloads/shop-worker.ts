import { seededRandom } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { Dice } from "@mosaik/simulator/dice";
import { Books, type Effect } from "../../../../store/test/jobs/workflow/simulation/shop/books.ts";
import {
  drawOrder,
  type Order,
  type Plan,
  type Release,
} from "../../../../store/test/jobs/workflow/simulation/shop/plan.ts";
import {
  definitionsOf,
  Fulfilment,
  type Host,
  Limiter,
  numberOf,
  stepsOf,
} from "../../../../store/test/jobs/workflow/simulation/shop/shop.ts";
import type { Player } from "./workload.ts";

/** The soak has no bad release, so the flaw has no effect. */
export const plan: Plan = {
  dataNodes: 3,
  workers: 3,
  deploys: ["new"],
  flaw: "step-throws",
  reusesName: false,
  faults: [],
  orders: [],
};

/** An order depends only on its number, so that all processes agree on it. */
export function orderOf(number: number): Order {
  return drawOrder(new Dice(seededRandom(number)), number);
}

/** Runs the workflows of the simulator's shop. */
export async function fulfil(player: Player, release: Release): Promise<void> {
  const { node, dice } = player;
  const process = { node, dice, clock: systemClock };
  const host: Host = { plan, process, release, limiter: new Limiter(), lockWaits: 0, trace() {} };
  const books = new Map<number, Books>();
  const orders = definitionsOf(release).Orders.createHandle(node.data.client);
  const work = (options: { readonly steps?: readonly string[] }) =>
    orders.work<string>(
      (value, run) => {
        const number = numberOf(value);
        const own = books.get(number) ?? new ReportedBooks(number, player);
        books.set(number, own);
        return new Fulfilment(host, orderOf(number), own, run).handle();
      },
      { concurrency: 4, leaseMs: 5_000, ...options },
    );
  // COMPAT(9b0124bb5): it refuses the option `steps`.
  try {
    work({ steps: stepsOf(release) });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    work({});
  }
}

/** Books whose entries also reach the checker. */
class ReportedBooks extends Books {
  readonly #order: number;
  readonly #player: Player;

  constructor(order: number, player: Player) {
    super();
    this.#order = order;
    this.#player = player;
  }

  override execute(name: string, attempt: number): void {
    super.execute(name, attempt);
    this.#player.report({ kind: "step", order: this.#order, name, attempt });
  }

  override apply(idempotencyKey: string, effect: Effect): void {
    super.apply(idempotencyKey, effect);
    this.#player.report({ kind: "effect", order: this.#order, idempotencyKey, effect });
  }
}
