import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream, type StreamDefinition } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import type { RetainOptions } from "../../index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { on } from "./on-disk.ts";

const Orders = defineStream<number>("orders", { partitionBy: (number) => number % 7 });
const group = "shipping";
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => from + index);
const keyOf = (byte: number) => new Uint8Array(32).fill(byte);

/** What the members of a group have done. */
class Ledger {
  readonly done: number[] = [];
  readonly gaps: number[] = [];

  get sorted(): number[] {
    return this.done.toSorted((a, b) => a - b);
  }

  /** The items that were done before an earlier one of their key. */
  get early(): number[] {
    const seen = new Set<number>();
    return this.done.filter((item) => seen.add(item) && item >= 7 && !seen.has(item - 7));
  }

  join(node: Node, before: (item: number) => unknown = () => {}) {
    const handle = async (item: number) => {
      await before(item);
      this.done.push(item);
    };
    return node.history.work(Orders, handle, {
      group,
      concurrency: 3,
      onGap: ({ count }) => count !== undefined && this.gaps.push(count),
    });
  }
}

/** A keeper that keeps its identity and its disk when it restarts. */
class Keeper {
  readonly disk = new MemoryDisk();
  node: Node | undefined;
  readonly #cluster: Cluster;
  readonly #secretKey: Uint8Array;

  constructor(cluster: Cluster, byte: number) {
    this.#cluster = cluster;
    this.#secretKey = keyOf(byte);
  }

  async start(options: RetainOptions = {}): Promise<Node> {
    const node = await this.#cluster.node({ secretKey: this.#secretKey });
    await node.history.retain(Orders, { storage: on(this.disk), ...options });
    this.node = node;
    return node;
  }

  async stop(how: "close" | "crash" = "close"): Promise<void> {
    const { node } = this;
    this.node = undefined;
    if (node === undefined || how === "close") return node?.close();
    this.#cluster.kill(node);
    this.disk.crash("dropped");
  }
}

/** Sends items from a node that closes once a keeper has confirmed them. */
async function send(cluster: Cluster, items: number[], secretKey = keyOf(1)): Promise<void> {
  const node = await cluster.node({ secretKey });
  const producer = node.streams.produce(Orders, { confirm: true });
  await Promise.all(items.map((item) => producer.send(item)));
  await node.close();
}

/** Runs a test in a network whose seed stays. */
const inNetwork = (test: (cluster: Cluster, ledger: Ledger) => Promise<void>, seed = 1) =>
  inCluster(
    async (cluster) => {
      await cluster.node();
      await test(cluster, new Ledger());
    },
    { seed },
  );

describe("a durable consumer group", () => {
  it("gets each item once while a producer that retains its own stream restarts", () =>
    inNetwork(async (cluster, ledger) => {
      const shop = new Keeper(cluster, 1);
      const sendFrom = async (first: number) => {
        const producer = (await shop.start()).streams.produce(Orders);
        for (const item of numbers(first, first + 100)) await producer.send(item);
      };
      const member = ledger.join(await cluster.node());
      for (const first of [0, 100]) {
        await sendFrom(first);
        await cluster.until(() => ledger.done.length === first + 100);
        await shop.stop();
      }
      await member.close();
      await sendFrom(200);
      await shop.stop();
      await shop.start();
      ledger.join(await cluster.node());
      await cluster.sleep(10_000);
      expect(ledger.sorted).toEqual(numbers(0, 300));
      expect([ledger.early, ledger.gaps]).toEqual([[], []]);
    }));

  it("gets the items of producers that are gone, and waits while its keeper is away", () =>
    inNetwork(async (cluster, ledger) => {
      const keeper = new Keeper(cluster, 2);
      await keeper.start();
      await send(cluster, numbers(0, 50), keyOf(10));
      await send(cluster, numbers(50, 100), keyOf(11));
      await keeper.stop("crash");
      ledger.join(await cluster.node());
      await cluster.sleep(60_000);
      await keeper.start();
      await cluster.sleep(10_000);
      expect([ledger.sorted, ledger.gaps]).toEqual([numbers(0, 100), []]);
    }));

  it("repeats from its oldest unfinished item after a power failure of the keeper", () =>
    inNetwork(async (cluster, ledger) => {
      const keeper = new Keeper(cluster, 2);
      await keeper.start();
      await send(cluster, numbers(0, 100));
      const stuck = await cluster.node();
      ledger.join(stuck, (item) => item === 60 && new Promise(() => {}));
      await cluster.sleep(5_000);
      await keeper.stop("crash");
      cluster.kill(stuck);
      await keeper.start();
      const after = new Ledger();
      after.join(await cluster.node());
      await cluster.sleep(20_000);
      expect(after.sorted).toEqual(numbers(60, 100));
    }));

  it("is told how many items the history dropped before it read them", () =>
    inNetwork(async (cluster, ledger) => {
      await new Keeper(cluster, 2).start({ items: 80 });
      await send(cluster, numbers(0, 200));
      ledger.join(await cluster.node());
      await cluster.sleep(5_000);
      const [lost = 0] = ledger.gaps;
      expect(lost).toBeGreaterThanOrEqual(120);
      expect(ledger.sorted).toEqual(numbers(lost, 200));
    }));

  it("reads a history that is larger than its queue", () =>
    inNetwork(async (cluster) => {
      const Large = defineStream<string>("large");
      const node = await cluster.node();
      await node.history.retain(Large);
      const producer = node.streams.produce(Large);
      for (const _ of numbers(0, 200)) await producer.send("x".repeat(100_000));
      const worker = node.history.work(Large, () => cluster.sleep(20), { group });
      await cluster.sleep(10_000);
      expect(worker.stats).toMatchObject({ items: 200, done: 200 });
    }));

  it("keeps items of a new version for a member that reads it", () =>
    inNetwork(async (cluster) => {
      const Old = defineStream<number>("prices");
      const New = defineStream<string>("prices", { version: 2, previous: { 1: { read: String } } });
      const keeper = await cluster.node();
      await keeper.history.retain(New);
      await (await cluster.node()).streams.produce(Old).send(1);
      await keeper.streams.produce(New).send("two");
      const done: unknown[] = [];
      const join = async <Item>(stream: StreamDefinition<Item>) => {
        (await cluster.node()).history.work(stream, (item) => done.push(item), { group });
        await cluster.sleep(5_000);
      };
      await join(Old);
      expect(done).toEqual([1]);
      await join(New);
      expect(done).toEqual([1, "two"]);
    }));

  it("is refused by a keeper that does not know the keys, or does not allow the member", () =>
    inNetwork(async (cluster, ledger) => {
      const [keeper, node] = [await cluster.node(), await cluster.node()];
      const history = await keeper.history.retain(defineStream<number>("orders"));
      const member = ledger.join(node);
      await cluster.sleep(5_000);
      expect([...member.refusals]).toEqual([[keeper.peer, "incompatible"]]);
      await history.close();
      await keeper.history.retain(Orders, { allow: () => false });
      await cluster.sleep(91_000); // A refusal is tried again after 30 to 90 seconds.
      expect([...member.refusals]).toEqual([[keeper.peer, "not-allowed"]]);
    }));
});

describe("a durable consumer group whose producer restarts", () => {
  it.each([
    { how: "close", confirm: true, keeper: "stays", gaps: [] },
    { how: "close", confirm: false, keeper: "stays", gaps: [] },
    { how: "close", confirm: true, keeper: "restarts", gaps: [] },
    { how: "close", confirm: true, keeper: "is its node", gaps: [] },
    { how: "close", confirm: false, keeper: "restarts", gaps: [undefined] },
    { how: "crash", confirm: true, keeper: "stays", gaps: [undefined] },
  ])("after a $how, with confirm: $confirm, gets the gaps $gaps if the keeper $keeper", (story) =>
    inNetwork(async (cluster) => {
      const keeper = new Keeper(cluster, 2);
      const [done, gaps]: [number[], unknown[]] = [[], []];
      (await cluster.node()).history.work(Orders, (item) => done.push(item), {
        group,
        onGap: ({ count }) => gaps.push(count),
      });
      for (const item of [0, 1]) {
        const own = keeper.node ?? (await keeper.start());
        const node =
          story.keeper === "is its node" ? own : await cluster.node({ secretKey: keyOf(1) });
        await node.streams.produce(Orders, story.confirm ? { confirm: true } : {}).send(item);
        await cluster.until(() => done.includes(item), 30_000);
        if (story.how === "crash") cluster.kill(node);
        else await node.close();
        if (story.keeper !== "stays") await keeper.stop();
      }
      expect([done, gaps]).toEqual([[0, 1], story.gaps]);
    }),
  );
});

describe("a keeper", () => {
  it("has room for the group of another node, however many groups one node has named", () =>
    inNetwork(async (cluster, ledger) => {
      await new Keeper(cluster, 2).start();
      await send(cluster, [0]);
      const { history } = await cluster.node();
      const refused: number[] = [];
      for (const number of numbers(0, 130)) {
        const worker = history.work(Orders, () => {}, { group: `group ${number}` });
        await cluster.until(() => worker.producers.length + worker.refusals.size > 0);
        if (worker.refusals.size > 0) refused.push(number);
        await worker.close();
      }
      expect(refused).toEqual([128, 129]);
      ledger.join(await cluster.node());
      await cluster.until(() => ledger.done.length === 1);
    }));

  it("does not wait for the peer id that it had before a restart", () =>
    inNetwork(async (cluster, ledger) => {
      const storage = on(new MemoryDisk());
      const producer = (await cluster.node()).streams.produce(Orders, { confirm: true });
      const first = await cluster.node();
      await first.history.retain(Orders, { storage });
      await producer.send(0);
      await first.close();
      await (await cluster.node()).history.retain(Orders, { storage });
      await producer.send(1);
      ledger.join(await cluster.node());
      await cluster.until(() => ledger.done.length === 2);
    }));
});

describe("a durable consumer group with two keepers", () => {
  it("does not wait for a keeper to copy runs that have expired", () =>
    inNetwork(async (cluster, ledger) => {
      const [first, second] = [new Keeper(cluster, 2), new Keeper(cluster, 3)];
      const limits = { ageMs: 20_000 };
      await Promise.all([first.start(limits), second.start(limits)]);
      await send(cluster, [0]);
      await cluster.sleep(3_000);
      await second.stop();
      for (const item of [1, 2, 3]) await send(cluster, [item]);
      await cluster.sleep(25_000);
      await second.start(limits);
      ledger.join(await cluster.node());
      await cluster.until(() => ledger.gaps.reduce((sum, count) => sum + count, 0) === 4, 40_000);
    }));

  it("waits for a keeper that only the producer has met", () =>
    inNetwork(async (cluster, ledger) => {
      const [first, second] = [new Keeper(cluster, 2), new Keeper(cluster, 3)];
      const producer = (await cluster.node()).streams.produce(Orders, { confirm: true });
      await first.start();
      await Promise.all(numbers(0, 50).map((item) => producer.send(item)));
      await first.stop();
      await second.start();
      await Promise.all(numbers(50, 100).map((item) => producer.send(item)));
      ledger.join(await cluster.node());
      await cluster.sleep(60_000);
      await first.start();
      await cluster.until(() => new Set(ledger.done).size === 100, 60_000);
      expect([ledger.early, ledger.gaps]).toEqual([[], []]);
    }));

  it("repeats nothing when the keepers crash and return in turn while it is idle", () =>
    inNetwork(async (cluster, ledger) => {
      const keepers = [new Keeper(cluster, 2), new Keeper(cluster, 3)];
      for (const keeper of keepers) await keeper.start();
      ledger.join(await cluster.node());
      const producer = (await cluster.node()).streams.produce(Orders, { confirm: true });
      let sent = 0;
      const sendMore = async () => {
        await Promise.all(numbers(sent, sent + 50).map((item) => producer.send(item)));
        sent += 50;
        await cluster.until(() => ledger.done.length >= sent, 60_000);
        await cluster.sleep(15_000);
      };
      await sendMore();
      for (const keeper of keepers) {
        await keeper.stop("crash");
        await sendMore();
        await keeper.start();
        await cluster.sleep(5_000); // the member may change keepers
        await sendMore();
      }
      expect([ledger.sorted, ledger.gaps]).toEqual([numbers(0, 250), []]);
    }));

  it("goes on after a restart of the producer although the disk of one keeper is full", () =>
    inNetwork(async (cluster, ledger) => {
      let isFull = false;
      const disk = new MemoryDisk({
        onCall: ({ kind }) => (isFull && kind === "write" ? "full" : "done"),
      });
      const history = await (await cluster.node()).history.retain(Orders, { storage: on(disk) });
      await new Keeper(cluster, 2).start();
      ledger.join(await cluster.node());
      await cluster.sleep(3_000);
      await send(cluster, numbers(0, 10));
      isFull = true;
      await send(cluster, numbers(10, 20));
      await cluster.until(() => history.status.value.state === "failed");
      await send(cluster, numbers(20, 30), keyOf(10));
      await send(cluster, numbers(30, 40));
      await cluster.until(() => new Set(ledger.done).size === 40, 90_000);
      expect(ledger.gaps).toEqual([]);
    }));

  it.each(["returns", "is given up"])(
    "waits for items that only an absent keeper has, until it %s",
    (end) =>
      inNetwork(async (cluster, ledger) => {
        const [first, second] = [new Keeper(cluster, 2), new Keeper(cluster, 3)];
        await Promise.all([first.start(), second.start()]);
        await cluster.sleep(3_000);
        await first.stop();
        await send(cluster, numbers(0, 50));
        await second.stop();
        const node = await first.start({ tuning: { absentKeeperMs: 120_000 } });
        await send(cluster, numbers(50, 100));
        ledger.join(await cluster.node());
        await cluster.sleep(60_000);
        expect(ledger.done).toEqual([]);
        expect(node.status.value.problems).toMatchObject([{ name: "history.keeper-away" }]);
        if (end === "returns") await second.start();
        await cluster.sleep(70_000);
        expect([...new Set(ledger.sorted)]).toEqual(numbers(end === "returns" ? 0 : 50, 100));
        if (end === "returns") expect(ledger.early).toEqual([]);
        expect(node.status.value.problems).toEqual([]);
      }),
  );
});

describe("a durable consumer group handles every confirmed item, each key in order", () => {
  it.each(numbers(1, 7))("while handlers throw and hang, and all nodes restart, seed %i", (seed) =>
    inNetwork(async (cluster, ledger) => {
      const random = cluster.world.random("story");
      const keepers = numbers(0, 1 + (seed % 2)).map((index) => new Keeper(cluster, 2 + index));
      for (const keeper of keepers) await keeper.start();
      await cluster.sleep(3_000);
      const members: Node[] = [];
      const join = async () => {
        const node = await cluster.node();
        members.push(node);
        ledger.join(node, async () => {
          await cluster.sleep(random.next() < 0.01 ? 8_000 : random.next() * 100);
          if (random.next() < 0.1) throw new Error("no luck");
        });
      };
      let sent = 0;
      for (let round = 0; round < 25; round++) {
        const event = random.next();
        const keeper = keepers[Math.floor(random.next() * keepers.length)];
        if (event < 0.3 && keepers.some(({ node }) => node !== undefined)) {
          await cluster.sleep(5_000); // until a keeper that crashed has left the catalog
          await send(cluster, numbers(sent, sent + 40));
          sent += 40;
        } else if (event < 0.6) {
          if (keeper?.node === undefined) await keeper?.start();
          else await keeper.stop(random.next() < 0.5 ? "crash" : "close");
        } else if (event < 0.8 || members.length === 0) await join();
        else {
          const [member] = members.splice(0, 1);
          if (member !== undefined && event < 0.9) cluster.kill(member);
          else await member?.close();
        }
        await cluster.sleep(random.next() * 1_000);
      }
      for (const keeper of keepers) if (keeper.node === undefined) await keeper.start();
      await join();
      await cluster.until(() => new Set(ledger.done).size === sent, 200_000);
      expect([ledger.early, ledger.gaps]).toEqual([[], []]);
    }, seed),
  );
});
