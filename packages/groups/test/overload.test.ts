import { isMosaikError, type Logger, silentLogger } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { runnerFor } from "../../discovery/test/simulated-network.ts";
import { defineMachine, type Group } from "../src/index.ts";
import { at, Cluster, type Node, testKey } from "./cluster.ts";

const inCluster = runnerFor(Cluster);

/** What a command costs on the member, and so how many it can apply in a second. A command's time limit is 10 s. */
const workMs = 50;
const capacity = 1_000 / workMs;

const defineBook = (work = (_id: number): void => {}) =>
  defineMachine("book", { initial: () => ({}), apply: { match: (_, id: number) => work(id) } });
type Book = Group<ReturnType<typeof defineBook>>;

/** Returns a function that takes virtual time as computing would: the clock moves on, and the next turn waits. */
function processorOf(cluster: Cluster, { clock }: Node): () => void {
  const [monotonic, soon] = [clock.monotonic.bind(clock), clock.soon.bind(clock)];
  let busyUntil = 0;
  clock.monotonic = () => Math.max(monotonic(), busyUntil);
  clock.soon = (run) =>
    busyUntil > monotonic()
      ? void cluster.world.clock().after(busyUntil - monotonic(), run)
      : soon(run);
  return () => {
    busyUntil = clock.monotonic() + workMs;
  };
}

/** Starts a member whose commands are expensive, with some handles that send commands. */
async function start(cluster: Cluster, senders = 1) {
  const member = await cluster.node();
  const compute = processorOf(cluster, member);
  const applied = new Set<number>();
  const machine = defineBook((id) => {
    applied.add(id);
    compute();
  });
  const book = await member.groups.join(machine, { key: testKey(), founders: 1 });
  await book.when.online();
  // Each handle has a session of its own, as if it were on a node that applies commands at the same pace.
  const books = [book];
  while (books.length < senders)
    books.push(await member.groups.join(machine, { key: testKey(), founders: 1 }));

  const refused: number[] = [];
  let ids = 0;
  const request = async (sender: Book): Promise<boolean> => {
    for (let attempt = 1; attempt <= 3; attempt++) {
      const id = ids++;
      try {
        await sender.execute("match", id);
        return true;
      } catch (error) {
        if (isMosaikError(error, "OVERLOADED")) refused.push(id);
        else if (!isMosaikError(error, "UNKNOWN_OUTCOME")) return false;
      }
    }
    return false;
  };
  const random = cluster.world.random("senders");
  const counts = { succeeded: 0 };
  /** Begins requests at a multiple of the capacity, whatever becomes of them. */
  const offer = async (load: number, seconds: number) => {
    const requests: Promise<boolean>[] = [];
    while (requests.length < load * capacity * seconds) {
      const outcome = request(at(books, Math.floor(random.next() * senders)));
      void outcome.then((isOk) => isOk && counts.succeeded++);
      requests.push(outcome);
      await cluster.sleep(workMs / load);
    }
    return { requests };
  };
  return { member, book, offer, counts, applied, refused };
}

const burst = (book: Book, length: number) =>
  Promise.all(Array.from({ length }, (_, id) => book.execute("match", id)));

describe("no command is refused", () => {
  it("in a burst that ends within half of the time limit", () =>
    inCluster(async (cluster) => {
      const { book } = await start(cluster);
      expect(await burst(book, 4.9 * capacity)).toHaveLength(98);
    }));

  it("in a closed loop whose commands end within half of the time limit", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { book } = await start(cluster);
      const loop = async (): Promise<void> => {
        for (let id = 0; id < 6; id++) await book.execute("match", id);
      };
      await Promise.all(Array.from({ length: 4.5 * capacity }, loop));
    }),
  );

  it("if its own caller blocks an idle group's process", () =>
    inCluster(async (cluster) => {
      const { member, book } = await start(cluster);
      await Promise.all([book.execute("match", 1), cluster.block(member, 8_000)]);
    }));

  it("after a pause of the leader, as for a snapshot", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [member, web] = [await cluster.node(), await cluster.node()];
      await member.groups.join(defineBook(), { key: testKey(), founders: 1 });
      const book = await web.groups.join(defineBook(), {
        key: testKey(),
        participation: "observer",
      });
      await book.when.online();
      await Promise.all([
        cluster.block(member, 4_500),
        burst(book, 300),
        cluster.sleep(4_000).then(() => burst(book, 300)),
      ]);
    }),
  );

  it.each([
    ["an election", 0, 1],
    ["an election over distant links", 0, 150],
    ["most of the time limit without a leader", 7_000, 1],
    ["most of the time limit without a leader, over distant links", 6_500, 75],
  ])("after %s", { tags: "slow" }, (_, awayMs, latencyMs) =>
    inCluster(
      async (cluster) => {
        const nodes = await cluster.nodes(3);
        const books = await Promise.all(
          nodes.map((node) => node.groups.join(defineBook(), { key: testKey(), founders: 3 })),
        );
        await Promise.all(books.map((book) => book.when.settled()));
        const leads = books.findIndex(({ status }) => status.value.role === "leader");
        const book = at(books, (leads + 1) % 3);
        const other = at(nodes, (leads + 2) % 3);
        cluster.pause(other);
        cluster.kill(at(nodes, leads));
        await cluster.sleep(500);
        await Promise.all([burst(book, 2_000), cluster.block(other, awayMs)]);
      },
      { latencyMs: [latencyMs, latencyMs] },
    ),
  );
});

it("commands that were fed, but not confirmed in time, are logged once", () =>
  inCluster(async (cluster) => {
    const warnings: string[] = [];
    const log: Logger = { ...silentLogger, warn: (text) => warnings.push(text), child: () => log };
    const node = await cluster.node({ log });
    const book = await node.groups.join(defineBook(processorOf(cluster, node)), {
      key: testKey(),
      founders: 1,
    });
    await book.when.online();
    await Promise.all(Array.from({ length: 15 * capacity }, (_, id) => book.feed("match", id)));
    await cluster.sleep(16_000);
    expect(warnings.filter((text) => text.includes("may be lost"))).toHaveLength(1);
  }));

describe.each([1, 20])("with %i senders that try three times", { tags: "slow" }, (senders) => {
  it("nine of ten requests succeed 30 seconds after a spike, and no refused command is applied", () =>
    inCluster(async (cluster) => {
      const { offer, applied, refused } = await start(cluster, senders);
      await offer(3, 15);
      await offer(0.7, 30);
      const { requests } = await offer(0.7, 10);
      await offer(0.7, 30);
      const successes = (await Promise.all(requests)).filter(Boolean);
      expect(successes.length).toBeGreaterThanOrEqual(0.9 * requests.length);
      expect(refused.length).toBeGreaterThan(0);
      expect(refused.filter((id) => applied.has(id))).toEqual([]);
    }));

  it("a lasting overload leaves 0.7 of the capacity, and is reported until it ends", () =>
    inCluster(async (cluster) => {
      const { member, offer, counts } = await start(cluster, senders);
      await offer(3, 60);
      counts.succeeded = 0;
      await offer(3, 60);
      expect(counts.succeeded).toBeGreaterThanOrEqual(0.7 * capacity * 60);
      expect(member.status.value.problems).toMatchObject([
        { name: "overload.lasting", message: expect.stringContaining("the group book") },
      ]);
      await cluster.sleep(40_000);
      expect(member.status.value.problems).toEqual([]);
    }));
});
