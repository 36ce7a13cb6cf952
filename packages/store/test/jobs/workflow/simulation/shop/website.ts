import type { Dice, Simulation } from "@mosaik/simulator";
import type { Node } from "mosaik";
import { z } from "zod";
import type { SignalDefinition } from "../../../../../src/jobs/index.ts";
import { insist, wasAccepted } from "../../../simulation/expectations.ts";
import type { Books, SentSignal } from "./books.ts";
import { copiesOf, Invoices, newInvoice, StoredInvoices } from "./invoices.ts";
import { busyMs, type Order, type Plan } from "./plan.ts";
import { Checkout, definitionsOf, Note, type Numbered, Reserved, Withdrawal } from "./shop.ts";

const { Orders, Approval } = definitionsOf("new");

/** The id of the job of an order. */
export const idOf = ({ number }: Order): string => `order ${number}`;

/** What the website needs of a simulation. The soak test provides it in real time. */
type Surroundings = Pick<Simulation, "sleep" | "until" | "trace">;

/** The part of the shop that takes the orders and sends the signals. No fault hits its node. */
export class Website {
  readonly #sim: Surroundings;
  readonly #node: Node;
  readonly #dice: Dice;
  readonly #plan: Plan;

  constructor(sim: Surroundings, node: Node, dice: Dice, plan: Plan) {
    this.#sim = sim;
    this.#node = node;
    this.#dice = dice;
    this.#plan = plan;
  }

  /** Plays the customer of an order, and the operator who cancels it. */
  async buy(order: Order, books: Books): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    const id = idOf(order);
    const orders = await insist(sim, () => this.#node.open(Orders));
    // The website is deployed too, so its values may have either format, whatever the workers run.
    const format = (number: number): Numbered => (dice.chance(0.3) ? { number } : number);
    const send = async <Value>(
      signal: SignalDefinition<Value>,
      wrap: (number: number) => Value,
    ) => {
      await sim.sleep(dice.pick([0, dice.between(0, 1_000)]));
      await insist(sim, async () => {
        const sent: SentSignal = { name: signal.name, answer: "unknown" };
        const number = books.signals.push(sent) - 1;
        const isAccepted = await wasAccepted(orders.signal(id, signal, wrap(number)));
        sent.answer = isAccepted ? "accepted" : "refused";
        sim.trace(`${id} has ${sent.answer} the signal ${number} (${sent.name})`);
      });
    };
    const cancel = async (): Promise<void> => {
      const isDue = () => books.executions.some(({ name }) => name === order.cancelledIn);
      if (order.cancelledIn === undefined || !(await sim.until(isDue, busyMs))) return;
      await sim.sleep(dice.pick([0, dice.between(0, 2_000)]));
      sim.trace(`cancel ${id}`);
      books.isCancelled = true;
      await insist(sim, () => orders.cancel(id));
    };

    await sim.sleep(dice.between(0, busyMs - 2_000));
    const value = format(order.number);
    // These are two writes, because the invoices may have been moved to another space than that of a new list.
    const invoices = Invoices.createHandle(this.#node.data.client);
    await insist(sim, () => invoices.setIfAbsent(String(order.number), newInvoice));
    await insist(sim, () =>
      this.#node.transaction(async (tx) => {
        const copies = tx.open(copiesOf(order.number));
        if ((await copies.at(0)) === undefined) await copies.push(newInvoice);
      }),
    );
    await insist(sim, () => orders.add(value, { id }));
    const cancelling = cancel();
    for (let left = order.notes; left > 0; left--) await send(Note, Number);
    await send(Checkout, Number);
    // With a reused name, an order may be bound to the old release, which must be able to read its approval.
    if (order.decision === "approval")
      await send(Approval, this.#plan.reusesName ? Number : format);
    if (order.decision === "withdrawal") await send(Withdrawal, Number);
    if (order.hasLateNote) await send(Note, Number);
    // An impatient customer submits the order again.
    if (dice.chance(0.3)) await insist(sim, () => orders.add(value, { id }));
    await cancelling;
  }

  /** Reads what has become of an order. */
  readEnd(order: Order): Promise<Books["end"]> {
    const node = this.#node;
    return insist(this.#sim, async () => {
      const orders = await node.open(Orders);
      const job = await orders.get(idOf(order));
      const timeline = await orders.steps(idOf(order));
      const reserved = (await (await node.open(Reserved)).get(idOf(order))) ?? 0;
      const invoice = await (await node.open(StoredInvoices)).get(String(order.number));
      const copy = await (await node.open(copiesOf(order.number, z.unknown()))).at(0);
      return job && { job, timeline, reserved, invoice, copy };
    });
  }
}
