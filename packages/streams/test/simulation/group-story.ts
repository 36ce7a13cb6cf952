import { expect } from "vitest";
import { defineStream, type ItemRun, type Producer } from "../../src/index.ts";
import type { Cluster, Node } from "../cluster.ts";

/** An item of a producer, with its number there. */
interface Order {
  readonly producer: number;
  readonly number: number;
  readonly customer: number;
}

const customers = 12;
const Orders = defineStream<Order>("orders");
const OrdersByCustomer = defineStream<Order>("orders by customer", {
  partitionBy: ({ customer }) => customer,
});

/** A record of the items that the members of a group worked on. */
class Ledger {
  /** How often each item was handled to its end. */
  readonly acknowledged = new Map<string, number>();
  /** What happened out of order. */
  readonly disorder: string[] = [];
  /** The numbers of each customer's items that are not done, in order. */
  readonly #unfinished = new Map<string, number[]>();
  readonly #running = new Map<string, number>();
  overlaps = 0;

  send({ producer, number, customer }: Order): void {
    const key = `${producer}/${customer}`;
    this.#unfinished.set(key, [...(this.#unfinished.get(key) ?? []), number]);
  }

  begin({ producer, number, customer }: Order): Disposable {
    const key = `${producer}/${customer}`;
    const [oldest = Infinity] = this.#unfinished.get(key) ?? [];
    if (oldest < number) this.disorder.push(`${key}: ${number} began before ${oldest} was done`);
    if (this.#running.get(key)) this.overlaps++;
    const count = (by: number) => this.#running.set(key, (this.#running.get(key) ?? 0) + by);
    count(1);
    return { [Symbol.dispose]: () => void count(-1) };
  }

  acknowledge({ producer, number, customer }: Order): void {
    const [key, item] = [`${producer}/${customer}`, `${producer}/${number}`];
    const unfinished = this.#unfinished.get(key) ?? [];
    this.#unfinished.set(
      key,
      unfinished.filter((each) => each !== number),
    );
    this.acknowledged.set(item, (this.acknowledged.get(item) ?? 0) + 1);
  }
}

/** A member whose handler sometimes throws or hangs for a while, and that may die meanwhile. */
class Worker {
  readonly node: Node;
  isGone = false;
  readonly #close: () => Promise<void>;

  constructor(cluster: Cluster, node: Node, ledger: Ledger, stream: typeof Orders, itemMs: number) {
    this.node = node;
    const random = cluster.world.random(`worker ${node.peer}`);
    const handle = async (order: Order, { attempt }: ItemRun): Promise<void> => {
      if (this.isGone) return new Promise(() => {});
      const running = ledger.begin(order);
      await cluster.sleep(random.next() < 0.005 ? 10_000 : itemMs);
      running[Symbol.dispose]();
      if (this.isGone) return new Promise(() => {});
      if ((order.number % 97 === 13 && attempt <= 3) || random.next() < 0.05)
        throw new Error("no luck");
      ledger.acknowledge(order);
    };
    const worker = node.streams.work(stream, "workers", handle, {
      concurrency: 1 + Math.floor(random.next() * 6),
    });
    this.#close = () => worker.close();
  }

  /** Dies in the middle of its work. */
  kill(cluster: Cluster): void {
    this.isGone = true;
    cluster.kill(this.node);
  }

  leave(): Promise<void> {
    return this.#close();
  }
}

/**
 * Members of a group join, leave, crash and are cut off, while two producers send orders. Afterwards every
 * order was acknowledged: once, unless something failed. The orders of each customer began in order.
 */
export async function groupStory(cluster: Cluster, seed: number): Promise<void> {
  const random = cluster.world.random("story");
  const isPartitioned = seed % 2 === 0;
  const hasFailures = seed % 3 !== 0;
  const stream = isPartitioned ? OrdersByCustomer : Orders;
  const ledger = new Ledger();
  const hubs = [await cluster.node(), await cluster.node()];
  const producers = hubs.map(({ streams }) => streams.produce(stream));
  const sent = producers.map(() => 0);
  const workers: Worker[] = [];
  const join = async () => {
    const itemMs = 1 + Math.floor(random.next() ** 4 * 200);
    workers.push(new Worker(cluster, await cluster.node(), ledger, stream, itemMs));
  };
  for (let count = 0; count < 3; count++) await join();

  const talk = async (producer: Producer<Order>, index: number) => {
    for (let round = 0; round < 150; round++) {
      for (let burst = Math.floor(random.next() * 12); burst > 0; burst--) {
        const number = sent[index] ?? 0;
        const customer = Math.floor(random.next() * customers);
        if (producer.trySend({ producer: index, number, customer }) !== "sent") break;
        ledger.send({ producer: index, number, customer });
        sent[index] = number + 1;
      }
      await cluster.sleep(random.next() * 200);
    }
  };
  const trouble = async () => {
    for (let round = 0; round < 10; round++) {
      await cluster.sleep(random.next() * 2_000);
      const alive = workers.filter(({ isGone }) => !isGone);
      const one = alive[Math.floor(random.next() * alive.length)];
      const event = random.next();
      if (event < 0.4 || alive.length < 2 || one === undefined) await join();
      else if (event < 0.6 || !hasFailures) await one.leave();
      else if (event < 0.8) one.kill(cluster);
      else {
        const cut = cluster.memory.partition(
          [one.node.peer],
          hubs.map(({ peer }) => peer),
        );
        await cluster.sleep(random.next() * 30_000);
        cut[Symbol.dispose]();
      }
    }
  };
  await Promise.all([...producers.map(talk), trouble()]);
  await join();
  const total = sent.reduce((sum, count) => sum + count, 0);
  await cluster.until(() => ledger.acknowledged.size === total, 120_000);
  expect(total).toBeGreaterThan(300);
  const again = [...ledger.acknowledged.values()].filter((times) => times > 1).length;
  if (!hasFailures) expect(again).toBe(0);
  if (isPartitioned) expect(ledger.disorder).toEqual([]);
  if (isPartitioned && !hasFailures) expect(ledger.overlaps).toBe(0);
}
