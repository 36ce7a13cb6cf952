import { describe, expect, it } from "vitest";
import { defineStream, type ProduceOptions, type SendOptions } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Sales = defineStream<number>("sales");
const requiredGroups = ["billing"];

/** The first state of a consumer that starts while two calls wait for a group without workers. */
async function lateState(cluster: Cluster, options: ProduceOptions<number>): Promise<unknown> {
  const [feed, late] = [await cluster.node(), await cluster.node()];
  const lag = { maxItems: 4 };
  const producer = feed.streams.produce(Sales, { requiredGroups, lag, ...options });
  const stop = new AbortController();
  const handled = { until: "handled", signal: stop.signal } as const;
  const calls = [producer.send(1, handled), producer.sendMany([2, 3, 4, 5, 6], handled)];
  await cluster.sleep(2_000);
  const consumer = late.streams.consume(Sales, { start: "initial-state" });
  const { value } = await consumer.deliveries()[Symbol.asyncIterator]().next();
  stop.abort();
  await Promise.allSettled(calls);
  return value;
}

describe("stateChanges", () => {
  it('"after-send" ends a state with the items of pending calls that are queued, in order', () =>
    inCluster(async (cluster) => {
      const options = { initialState: () => [100], stateChanges: "after-send" } as const;
      const state = { items: [100, 1, 2, 3, 4], sequence: 4 };
      expect(await lateState(cluster, options)).toMatchObject(state);
    }));

  it('"after-send" has every call in the second state, if the first that resolves closes the producer', () =>
    inCluster(async (cluster) => {
      const [feed, late] = [await cluster.node(), await cluster.node()];
      let total = 0;
      const producer = feed.streams.produce(Sales, {
        requiredGroups,
        lag: { maxItems: 4 },
        initialState: () => [total],
        stateChanges: "after-send",
      });
      const handled = { until: "handled", signal: new AbortController().signal } as const;
      const add = async (amounts: number[], options: SendOptions): Promise<void> => {
        await producer.sendMany(amounts, options);
        for (const amount of amounts) total += amount;
      };
      const closing = (async () => {
        await producer.send(1, handled);
        total += 1;
        await producer.close();
      })();
      void add([2], handled);
      void add([4, 8, 16], { until: "queued" });
      let shown = 0;
      const consumer = late.streams.consume(Sales, { start: "initial-state" });
      void (async () => {
        for await (const delivery of consumer.deliveries()) {
          if (delivery.kind === "item") shown += delivery.item;
          else if (delivery.kind === "initial-state")
            shown = delivery.items.reduce((sum, amount) => sum + amount);
        }
      })();
      await consumer.when.caughtUp();
      late.streams.workBatches(Sales, "billing", () => {});
      await closing;
      expect([shown, total]).toEqual([31, 31]);
    }));

  it('"before-send" adds nothing to a state', () =>
    inCluster(async (cluster) => {
      const options = { initialState: () => [6], stateChanges: "before-send" } as const;
      expect(await lateState(cluster, options)).toMatchObject({ items: [6], sequence: 4 });
    }));

  it('is needed only to send until "handled" from a producer with a state', () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      streams.work(Sales, "billing", () => {});
      const handled = { until: "handled", signal: new AbortController().signal } as const;
      const producer = streams.produce(Sales, { requiredGroups, initialState: () => [0] });
      const advice = /needs the option stateChanges .* "after-send" .* "before-send"/;
      await expect(producer.send(1, handled)).rejects.toThrow(advice);
      await expect(producer.sendMany([1], handled)).rejects.toThrow(TypeError);
      await producer.send(1, { until: "queued" });
      expect(producer.position.sequence).toBe(1);
      await producer.close();
      await streams.produce(Sales, { requiredGroups, recent: {} }).send(1, handled);
    }));

  it("refuses another value", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const produce = () => streams.produce(Sales, { stateChanges: "after" as never });
      expect(produce).toThrow('stateChanges must be "before-send" or "after-send"');
    }));
});
