import { expect, it } from "vitest";
import * as z from "zod";
import { NamingTracer } from "../../../discovery/test/naming-tracer.ts";
import { defineStream, type SendOptions } from "../../src/index.ts";
import { type Cluster, inCluster, type Node } from "../cluster.ts";

const schema = z.object({ id: z.int(), key: z.int() });
type Change = z.infer<typeof schema>;
const Packed = defineStream("changes", { schema });
const Keyed = defineStream("changes", { schema, partitionBy: ({ id }) => id % 7 });
const Plain = defineStream<Change>("changes");

/** A late consumer, and its copy of the feed's state. */
interface Board {
  readonly key: number | undefined;
  ids: number[];
}

/**
 * The state of the feed is the list of its changes, to which it adds as soon as each call has resolved. Its calls are
 * single items and lists, wait for room and for slow or failing handlers, and are aborted. Boards start all the time,
 * with and without filters, and some are allowed only later.
 *
 * A board must end with each change of a resolved call exactly once. It may have a change of a rejected call once,
 * but not in a state that it has asked for after the rejection.
 */
async function story(cluster: Cluster, seed: number): Promise<void> {
  const random = cluster.world.random("story");
  const upTo = (max: number): number => Math.floor(random.next() * (max + 1));
  const Changes = [Packed, Plain, Keyed, Plain][seed % 4] ?? Plain;
  // Without keys and filters, a producer packs each item into a buffer that the next item reuses.
  const hasFilters = Changes !== Packed;
  const feed = await cluster.nodeWith(seed % 3 === 0 ? { tracer: new NamingTracer() } : {});
  const [billing, shop, guest] = [await cluster.node(), await cluster.node(), await cluster.node()];
  const state: Change[] = [];
  const rejected = new Set<number>();
  let isGuestAllowed = false;
  const producer = feed.streams.produce(Changes, {
    initialState: () => state,
    stateChanges: "after-send",
    requiredGroups: ["billing", "audit"],
    lag: { maxItems: 16, policy: "wait" },
    allow: ({ peer }) => peer !== guest.peer || isGuestAllowed,
    maxConsumersPerPeer: 64,
  });
  const handle = async (): Promise<void> => {
    await cluster.sleep(upTo(9) === 0 ? 200 : upTo(10));
    if (upTo(49) === 0) throw new Error("try again");
  };
  // A worker on the node of the boards makes its answers arrive together with their requests.
  billing.streams.work(Changes, "billing", handle, { concurrency: 8 });
  shop.streams.work(Changes, "audit", handle, { concurrency: 8 });
  await producer.when.subscribed({ atLeast: 2 });

  let nextId = 0;
  const sendSome = async (): Promise<void> => {
    const length = upTo(2) === 0 ? 2 + upTo(22) : 1;
    const changes = Array.from({ length }, () => ({ id: nextId++, key: upTo(2) }));
    const stop = new AbortController();
    const options: SendOptions = { until: upTo(4) ? "handled" : "queued", signal: stop.signal };
    if (upTo(3) === 0) feed.clock.after(upTo(300), () => stop.abort());
    const [first] = changes;
    try {
      if (first && length === 1) await producer.send(first, options);
      else await producer.sendMany(changes, options);
      state.push(...changes.map((change) => ({ ...change })));
    } catch (error) {
      if (!stop.signal.aborted) throw error;
      for (const { id } of changes) rejected.add(id);
    }
    for (const change of changes) change.id = -1; // the caller may reuse its objects
  };

  const boards: Board[] = [];
  const faults: string[] = [];
  let statesWithPendingItems = 0;
  const watch = async (node: Node): Promise<void> => {
    const board: Board = { key: upTo(2) === 0 && hasFilters ? upTo(2) : undefined, ids: [] };
    boards.push(board);
    const rejectedBefore = new Set(rejected);
    const filter = board.key === undefined ? {} : { filter: { key: board.key } };
    const consumer = node.streams.consume(Changes, { start: "initial-state", ...filter });
    for await (const delivery of consumer.deliveries()) {
      if (node === guest && !isGuestAllowed) faults.push("a board is served without the right");
      if (delivery.kind === "gap") faults.push("a board has a gap");
      else if (delivery.kind === "item") board.ids.push(delivery.item.id);
      else {
        board.ids = delivery.items.map(({ id }) => id);
        if (board.ids.some((id) => rejectedBefore.has(id)))
          faults.push("a state has an item whose call had been rejected");
        const known = new Set(state.map(({ id }) => id));
        if (board.ids.some((id) => !known.has(id))) statesWithPendingItems++;
      }
    }
  };

  let isSending = true;
  const senders = Array.from({ length: 4 }, async () => {
    while (isSending) {
      await sendSome();
      await cluster.sleep(upTo(20));
    }
  });
  for (let step = 0; step < 30; step++) {
    await cluster.sleep(upTo(400));
    isGuestAllowed ||= step === 10;
    void watch([feed, shop, shop, guest][upTo(3)] ?? shop);
  }
  isSending = false;
  await Promise.all(senders);
  await cluster.until(() => producer.consumers.length === 2 + boards.length, 120_000);
  await cluster.sleep(1_000);

  expect(faults).toEqual([]);
  const ascending = (ids: readonly number[]): number[] => ids.toSorted((a, b) => a - b);
  for (const { key, ids } of boards) {
    const wanted = state.filter((change) => key === undefined || change.key === key);
    const resolved = ids.filter((id) => !rejected.has(id));
    expect(ascending(resolved)).toEqual(ascending(wanted.map(({ id }) => id)));
    expect(new Set(ids).size).toBe(ids.length);
  }
  expect(statesWithPendingItems).toBeGreaterThan(5);
  expect(rejected.size).toBeGreaterThan(0);
}

it.each([1, 2, 3, 4, 5, 6])(
  'a late consumer of an "after-send" feed gets each change once (seed %i)',
  (seed) => inCluster((cluster) => story(cluster, seed), { seed }),
);
