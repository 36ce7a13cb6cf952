import { createHash } from "node:crypto";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream, type StreamDefinition } from "@mosaik/streams";
import { expect, it } from "vitest";
import { z } from "zod";
import { type BlockStorage, defineView, type HistoryConsumer } from "../../index.ts";
import { openSegmentLog } from "../../retention/segment-log.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

/** The stream of the former release, and of the present one. */
const Named = defineStream("order", { schema: z.object({ id: z.number(), name: z.string() }) });
const Order = defineStream("order", {
  version: 2,
  schema: z.object({ id: z.number(), customer: z.string() }),
  previous: {
    1: {
      read: ({ id, name }: z.infer<typeof named>) => ({ id, customer: name }),
      write: ({ id, customer }) => ({ id, name: customer }),
    },
  },
});
const named = z.object({ id: z.number(), name: z.string() });
/** The present one without the function for consumers of the former one. */
const ReadsOnly = defineStream("order", {
  version: 2,
  schema: z.object({ id: z.number(), customer: z.string() }),
  previous: { 1: { read: ({ id, name }: z.infer<typeof named>) => ({ id, customer: name }) } },
});

const sha256 = (bytes: Uint8Array): Uint8Array => createHash("sha256").update(bytes).digest();
const on = (disk: MemoryDisk): BlockStorage => ({
  durable: true,
  open: async (stream) => openSegmentLog(disk.open(stream), stream, sha256),
});

/** Sends items, and closes the producer. */
async function send<Item>(
  cluster: Cluster,
  node: Node,
  stream: StreamDefinition<Item>,
  items: readonly Item[],
): Promise<void> {
  const producer = node.streams.produce(stream);
  await cluster.until(() => producer.online);
  for (const item of items) await producer.send(item);
  await producer.close();
}

/** Everything that a replay delivers, until there are so many items or gaps. */
async function taken<Item>(replay: HistoryConsumer<Item>, count: number): Promise<unknown[]> {
  const found: unknown[] = [];
  for await (const delivery of replay.deliveries()) {
    if (delivery.kind === "gap" && delivery.reason === "restart") continue;
    found.push(
      delivery.kind === "gap" ? `gap of ${(delivery.to ?? 0) - delivery.from}` : delivery.item,
    );
    if (found.length === count) break;
  }
  await replay.close();
  return found;
}

it("a history that was stored in an earlier version is read in the present one", () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk();
    const [source, keeper, reader] = [
      await cluster.node(),
      await cluster.node(),
      await cluster.node(),
    ];
    const before = await keeper.history.retain(Named, { storage: on(disk) });
    await send(cluster, source, Named, [
      { id: 1, name: "Ada" },
      { id: 2, name: "Bo" },
    ]);
    await cluster.until(() => before.status.value.items === 2);
    await before.close();

    const after = await keeper.history.retain(Order, { storage: on(disk) });
    await send(cluster, source, Order, [{ id: 3, customer: "Cy" }]);
    await cluster.until(() => after.status.value.items === 3);
    const present = [
      { id: 1, customer: "Ada" },
      { id: 2, customer: "Bo" },
      { id: 3, customer: "Cy" },
    ];
    expect(await taken(reader.history.consume(Order), 3)).toEqual(present);
    // A reader of the former release gets all of them in its version.
    expect(await taken(reader.history.consume(Named), 3)).toEqual(
      present.map(({ id, customer }) => ({ id, name: customer })),
    );

    const Latest = defineView("latest", {
      from: Order,
      initial: () => "",
      reduce: (all, { customer }) => all + customer,
    });
    const view = reader.views.fold(Latest);
    await cluster.until(() => view.get("") === "AdaBoCy");
  }));

it("a history keeps the items of producers of both releases, and copies them with their versions", () =>
  inCluster(async (cluster) => {
    const nodes = [
      await cluster.node(),
      await cluster.node(),
      await cluster.node(),
      await cluster.node(),
    ] as const;
    const [old, upgraded, keeper, copier] = nodes;
    const history = await keeper.history.retain(ReadsOnly);
    await send(cluster, old, Named, [{ id: 1, name: "Ada" }]);
    await send(cluster, upgraded, ReadsOnly, [{ id: 2, customer: "Bo" }]);
    await cluster.until(() => history.status.value.items === 2);
    const copy = await copier.history.retain(ReadsOnly);
    await cluster.until(() => copy.status.value.items === 2);
    await history.close();

    const all = await taken(old.history.consume(ReadsOnly, { own: true }), 2);
    expect(all).toHaveLength(2);
    expect(all).toEqual(
      expect.arrayContaining([
        { id: 1, customer: "Ada" },
        { id: 2, customer: "Bo" },
      ]),
    );
    // Nothing converts the item of the new release for a reader of the former one.
    const former = upgraded.history.consume(Named, { own: true });
    await cluster.until(() => former.stats.items === 1);
    await cluster.sleep(5_000);
    expect(former.tryReceive()).toEqual({ id: 1, name: "Ada" });
    expect(former.tryReceive()).toBeUndefined();
  }));

it("an initial state is sent in a version that the reader knows", () =>
  inCluster(async (cluster) => {
    const [source, reader] = [await cluster.node(), await cluster.node()];
    const producer = source.streams.produce(Order);
    source.history.provideInitialState(producer, () => [{ id: 7, customer: "Di" }]);
    const replay = reader.history.consume(Named, { start: "initial-state" });
    expect(await taken(replay, 1)).toEqual([{ id: 7, name: "Di" }]);
  }));
