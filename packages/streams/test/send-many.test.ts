import { getEventListeners } from "node:events";
import { rawCodec } from "@mosaik/primitives";
import { interrupt, isIgnoredRejection } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { NamingTracer } from "../../discovery/test/naming-tracer.ts";
import { itemBytesMax, pendingSendsMax, turnItemsMax } from "../src/config.ts";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Blobs = defineStream("blobs", { codec: rawCodec });
const alwaysOnline = { onlineWhen: { atLeast: 0 } };

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);
const queued = { until: "queued" } as const;
const errorOf = (call: Promise<void>) => call.catch((error: unknown) => error);

/** A producer with one key and room for four items. `onAppend` runs while an item is appended. */
async function rig(cluster: Cluster, requiredGroups = ["ledger"]) {
  const hooks = { onAppend: (_: number): unknown => undefined };
  const Entries = defineStream<number>("entries", {
    partitionBy: (item) => {
      hooks.onAppend(item);
      return "account";
    },
  });
  const { streams } = await cluster.node();
  const producer = streams.produce(Entries, { requiredGroups, lag: { maxItems: 4 } });
  await cluster.until(() => producer.online);
  const work = (handle: (item: number) => unknown = () => {}, group = "ledger") => {
    const items: number[] = [];
    streams.work(Entries, group, async (item) => {
      await handle(item);
      items.push(item);
    });
    return items;
  };
  const drain = async () => {
    const items = work();
    await cluster.sleep(3_000);
    return items;
  };
  const stop = new AbortController();
  const handled = { until: "handled", signal: stop.signal } as const;
  return { producer, hooks, work, drain, stop, handled };
}

describe("a list", () => {
  it("may be longer than the queue, is not overtaken, and ignores changes to its array", () =>
    inCluster(async (cluster) => {
      const { producer, drain } = await rig(cluster);
      const list = numbers(20);
      const calls = [
        producer.sendMany(list, queued),
        producer.send(20, queued),
        producer.sendMany([21, 22], queued),
      ];
      list.fill(-1);
      await producer.sendMany([], queued);
      expect(producer.position.sequence).toBe(4);
      expect(await drain()).toEqual(numbers(23));
      await Promise.all(calls);
    }));

  it("yields to the event loop when it has used up the budget of a turn", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Blobs, alwaysOnline);
      const call = producer.sendMany(Array(turnItemsMax + 5).fill(Uint8Array.of(1)));
      expect(producer.position.sequence).toBe(turnItemsMax);
      await call;
      expect(producer.position.sequence).toBe(turnItemsMax + 5);
    }));

  it("sends nothing if one item is refused, and names its index", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Blobs, alwaysOnline);
      const call = producer.sendMany([new Uint8Array(1), new Uint8Array(itemBytesMax + 1)]);
      await expect(call).rejects.toThrow("index 1");
      await expect(call).rejects.toHaveProperty("code", "TOO_LARGE");
      await expect(call).rejects.toHaveProperty("data.index", 1);
      // @ts-expect-error A single item is not a list.
      await expect(producer.sendMany(new Uint8Array(1))).rejects.toThrow(TypeError);
      expect(producer.position.sequence).toBe(0);
    }));

  it("may exceed the limit on waiting bytes only alone", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Blobs);
      const large = errorOf(producer.sendMany(Array(17).fill(new Uint8Array(itemBytesMax))));
      const next = await errorOf(producer.sendMany([new Uint8Array(1)]));
      expect(next).toMatchObject({ code: "OVERLOADED", data: { sent: 0 } });
      await producer.close();
      expect(await large).toHaveProperty("code", "CLOSED");
    }),
  );

  it.each([0, 2])("is not overtaken by what is sent while its item %i is appended", (at) =>
    inCluster(async (cluster) => {
      const { producer, hooks, drain } = await rig(cluster);
      hooks.onAppend = (item) =>
        item === at && [
          producer.trySend(-1),
          producer.send(3, queued),
          producer.sendMany([4, 5], queued),
        ];
      await producer.sendMany([0, 1, 2], queued);
      expect(await drain()).toEqual(numbers(6));
    }),
  );

  it("is sent although `partitionBy` throws", () =>
    inCluster(async (cluster) => {
      const { producer, hooks, drain } = await rig(cluster);
      hooks.onAppend = () => {
        throw new Error("no key");
      };
      await producer.sendMany(numbers(3), queued);
      expect(await drain()).toEqual(numbers(3));
    }));

  it("says how much was sent before an abort, and keeps the reason as the cause", () =>
    inCluster(async (cluster) => {
      const { producer, drain, stop } = await rig(cluster);
      const begun = errorOf(
        producer.sendMany(numbers(9), { until: "queued", signal: stop.signal }),
      );
      const behind = errorOf(producer.sendMany([9], { until: "queued", signal: stop.signal }));
      const cause = Object.freeze(new Error("the worker is closing"));
      interrupt(stop, cause);
      expect(await begun).toMatchObject({ code: "ABORTED", cause, data: { sent: 4 } });
      expect(isIgnoredRejection(await begun)).toBe(true);
      expect(await behind).toBe(cause);
      expect(await drain()).toEqual(numbers(4));
    }));

  it("stops at an abort that comes while an item is appended", () =>
    inCluster(async (cluster) => {
      const { producer, hooks, drain, stop } = await rig(cluster);
      hooks.onAppend = (item) => item === 1 && stop.abort();
      const error = await errorOf(
        producer.sendMany(numbers(4), { until: "queued", signal: stop.signal }),
      );
      expect(error).toHaveProperty("data.sent", 2);
      expect(await drain()).toEqual([0, 1]);
    }));

  it("says how much was sent before its producer closed, and `flush()` covers that part", () =>
    inCluster(async (cluster) => {
      const { producer, drain } = await rig(cluster);
      const error = errorOf(producer.sendMany(numbers(9), queued));
      const ending = [producer.flush(), producer.close()];
      expect(await error).toMatchObject({ code: "CLOSED", data: { sent: 4 } });
      expect(await drain()).toEqual(numbers(4));
      await Promise.all(ending);
    }));

  it.each([1, 500])("leaves a quiet producer as a whole, with items of %i bytes", (bytes) =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const producer = streams.produce(Blobs);
      streams.consume(Blobs);
      await cluster.sleep(2_000);
      const call = producer.sendMany(Array(100).fill(new Uint8Array(bytes)));
      expect(producer.position.sequence).toBe(100);
      expect(producer.consumers[0]?.items).toBe(0);
      await call;
      await cluster.until(() => producer.consumers[0]?.items === 100);
    }),
  );

  it("is one span, which all of its items continue", () =>
    inCluster(async (cluster) => {
      const tracer = new NamingTracer();
      const { streams } = await cluster.nodeWith({ tracer });
      const producer = streams.produce(Blobs);
      streams.work(Blobs, "ledger", () => {});
      await tracer.within("request", () => producer.sendMany([Uint8Array.of(1), Uint8Array.of(2)]));
      await producer.flush();
      const processed = "request > send blobs > process blobs";
      expect(tracer.ended).toEqual(["request > send blobs", processed, processed]);
    }));
});

describe('a list that is sent until "handled"', () => {
  it("resolves when all required groups have handled all of its parts", () =>
    inCluster(async (cluster) => {
      const { producer, work, handled } = await rig(cluster, ["ledger", "audit"]);
      const groups = [work(), work(() => cluster.sleep(50), "audit")];
      await producer.sendMany(numbers(20), handled);
      expect(groups).toEqual([numbers(20), numbers(20)]);
      expect(getEventListeners(handled.signal, "abort")).toEqual([]);
    }));

  it("withdraws all unhandled items when it is aborted", () =>
    inCluster(async (cluster) => {
      const { producer, work, stop, handled } = await rig(cluster);
      const items = work((item) => item === 2 && Promise.reject(new Error("a bad row")));
      const error = errorOf(producer.sendMany(numbers(50), handled));
      await cluster.sleep(2_500);
      stop.abort("enough");
      expect(await error).toBe("enough");
      await producer.send(99, queued);
      await producer.flush();
      expect(items).toEqual([0, 1, 99]);
    }));

  it("withdraws its first part if the producer closes while the rest waits", () =>
    inCluster(async (cluster) => {
      const { producer, drain, handled } = await rig(cluster);
      const call = producer.sendMany(numbers(9), handled);
      const closed = producer.close();
      await expect(call).rejects.toThrow("send all of them again");
      expect(await drain()).toEqual([]);
      await closed;
    }));
});

it("single sends that share a signal share one listener", () =>
  inCluster(async (cluster) => {
    const { producer, work, handled } = await rig(cluster);
    const calls = numbers(20).map((item) => producer.send(item, handled));
    expect(getEventListeners(handled.signal, "abort")).toHaveLength(1);
    work();
    await Promise.all(calls);
  }));

it(
  "a list is one waiting call, and the error for too many calls recommends it",
  { tags: ["slow"] },
  () =>
    inCluster(async (cluster) => {
      const { producer, stop, handled } = await rig(cluster);
      const calls = [
        producer.sendMany(numbers(1_500), handled),
        ...numbers(pendingSendsMax - 1).map((item) => producer.send(item, handled)),
      ].map(errorOf);
      await expect(producer.send(0, handled)).rejects.toThrow(/65,536 sends .* sendMany\(\)/);
      stop.abort("enough");
      expect(new Set(await Promise.all(calls))).toEqual(new Set(["enough"]));
    }),
);
