import { setTimeout as sleep } from "node:timers/promises";
import { Dice, type MovableSet } from "@mosaik/simulator";
import { isMosaikError, type Node } from "mosaik";
import { Books } from "../../../../store/test/jobs/workflow/simulation/shop/books.ts";
import { Invoices } from "../../../../store/test/jobs/workflow/simulation/shop/invoices.ts";
import { checkOrder } from "../../../../store/test/jobs/workflow/simulation/shop/model.ts";
import type { Order } from "../../../../store/test/jobs/workflow/simulation/shop/plan.ts";
import {
  definitionsOf,
  Reserved,
} from "../../../../store/test/jobs/workflow/simulation/shop/shop.ts";
import { idOf, Website } from "../../../../store/test/jobs/workflow/simulation/shop/website.ts";
import type { Cluster } from "../cluster.ts";
import type { Line } from "../messages.ts";
import { orderOf, plan } from "./shop-worker.ts";
import { type Model, repeat } from "./workload.ts";

const { Orders } = definitionsOf("new");
/** The mean time between two orders, in milliseconds. */
const orderEveryMs = 5_000;

/** Plays the customers of the simulator's shop, and lets its model judge their orders. */
export class ShopModel implements Model {
  readonly set: MovableSet = { collections: [Orders.name, Reserved.name, Invoices.name] };
  readonly #cluster: Cluster;
  readonly #node: Node;
  readonly #website: Website;
  /** The books of all orders, by their numbers. */
  readonly #books = new Map<number, Books>();
  /** The numbers of the orders that have not been judged yet. */
  readonly #open: number[] = [];
  #customers = 0;

  constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.#node = node;
    const dice = new Dice(cluster.random);
    const until = async (holds: () => boolean, withinMs: number): Promise<boolean> => {
      for (const endMs = cluster.now + withinMs; !holds() && cluster.now < endMs; )
        await sleep(100);
      return holds();
    };
    this.#website = new Website({ sleep, until, trace() {} }, node, dice, plan);
    void repeat({ dice }, orderEveryMs, cluster.closing, async () => {
      if (cluster.isWriting) void this.#buy();
    });
  }

  take(line: Line): void {
    if (line.kind === "step") {
      this.#books.get(line.order)?.execute(line.name, line.attempt);
      this.#cluster.count("workflow steps");
    }
    if (line.kind === "effect")
      this.#books.get(line.order)?.apply(line.idempotencyKey, line.effect);
  }

  async audit(): Promise<string[]> {
    const cluster = this.#cluster;
    await cluster.expect("the customers have finished", () => this.#customers === 0);
    const problems: string[] = [];
    for (const number of this.#open.splice(0)) {
      const [order, books] = [orderOf(number), this.#books.get(number) as Books]; // it was set with the number
      await this.#untilEnded(order, books);
      // A job that keeps losing its lease while it is undone gives up on an interrupted step, and asks for a retry. The
      // simulation never has so many outages in a row.
      const { state, error } = books.end?.job ?? {};
      if (state === "failed" && error?.includes("may have had an effect")) {
        await cluster.insist(async () => (await this.#node.open(Orders)).retry(idOf(order)));
        cluster.count("orders that were undone after a retry");
        await this.#untilEnded(order, books);
      }
      for (const problem of checkOrder(order, books, plan, false))
        problems.push(`order ${number} ${problem}`);
      cluster.count(books.end?.job.state === "completed" ? "shipped orders" : "refused orders");
    }
    return problems;
  }

  /** Waits for the end of an order, and completes its books. */
  async #untilEnded(order: Order, books: Books): Promise<void> {
    await this.#cluster.expect(`${idOf(order)} has ended`, async () => {
      const state = (await this.#website.readEnd(order))?.job.state;
      return state === undefined || ["completed", "failed", "cancelled"].includes(state);
    });
    // The parts of that reading may be from before the end, and the last effects may not have been read yet.
    books.end = await this.#website.readEnd(order);
    this.#cluster.readReports();
  }

  async #buy(): Promise<void> {
    // The carrier of order 0 may have an outage, which would hold up the other orders for long.
    const [number, books] = [this.#books.size + 1, new Books()];
    this.#books.set(number, books);
    this.#open.push(number);
    this.#customers++;
    try {
      await this.#website.buy(orderOf(number), books);
    } catch (error) {
      // The node is closed under its customers if something else has ended the run.
      if (!isMosaikError(error, "CLOSED"))
        this.#cluster.journal.violations.push(`the customer of order ${number} got ${error}`);
    }
    this.#customers--;
  }
}
