import { expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Orders = defineStream<{ readonly id: number }>("orders");
const trace = { traceparent: `00-${"ab".repeat(16)}-${"cd".repeat(8)}-01`, tracestate: "vendor=1" };

it("an item arrives with its trace context, also through a filter", () =>
  inCluster(async (cluster) => {
    const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
    const producer = n0.streams.produce(Orders, { traces: true });
    const all = n1.streams.consume(Orders);
    const some = n1.streams.consume(Orders, { filter: { id: { $gt: 1 } } });
    await cluster.until(() => producer.consumers.length === 2);
    await producer.send({ id: 1 });
    await producer.send({ id: 2 }, { trace });
    const deliveries = all.deliveries()[Symbol.asyncIterator]();
    const from = { kind: "item", producer: n0.peer };
    expect((await deliveries.next()).value).toEqual({ ...from, item: { id: 1 }, sequence: 0 });
    const traced = { ...from, item: { id: 2 }, sequence: 1, trace };
    expect((await deliveries.next()).value).toEqual(traced);
    expect((await some.deliveries()[Symbol.asyncIterator]().next()).value).toEqual(traced);
  }));

it("members of consumer groups get trace contexts, also with low priority", () =>
  inCluster(async (cluster) => {
    const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
    const producer = n0.streams.produce(Orders, { traces: true, priority: "low" });
    const traces: unknown[] = [];
    n1.streams.work(Orders, (item, run) => traces.push([item, run.trace]), { group: "workers" });
    await cluster.until(() => producer.consumers.length === 1);
    await producer.send({ id: 1 });
    await producer.send({ id: 2 }, { trace });
    await producer.flush();
    expect(traces).toEqual([
      [{ id: 1 }, undefined],
      [{ id: 2 }, trace],
    ]);
  }));

it("consumers of encoded items and of another version get them without trace contexts", () =>
  inCluster(async (cluster) => {
    const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
    const Next = defineStream<{ readonly number: number }>("orders", {
      version: 2,
      previous: { 1: { write: ({ number }) => ({ id: number }) } },
    });
    const producer = n0.streams.produce(Next, { traces: true });
    const earlier = n1.streams.consume(Orders);
    const handled: unknown[] = [];
    n1.streams.work(Orders, (item) => handled.push(item), { group: "workers" });
    const received: Uint8Array[] = [];
    const listener = {
      onSubscribed: () => {},
      onBatch: (_: unknown, frames: Uint8Array) => void received.push(frames.slice(4)),
      onGap: () => {},
      onUnsubscribed: () => {},
    };
    n1.streams.consumeRaw(Next, { listener });
    await cluster.until(() => producer.consumers.length === 3);
    await producer.send({ number: 7 }, { trace });
    await producer.flush();
    expect(handled).toEqual([{ id: 7 }]);
    expect(await earlier.receive()).toEqual({ id: 7 });
    await cluster.until(() => received.length === 1);
    expect(received).toEqual([Next.codec.encode({ number: 7 })]);
  }));

it("a trace context needs a producer that sends them, and the right form", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const options = { onlineWhen: { atLeast: 0 } };
    const producer = node.streams.produce(Orders, options);
    await expect(producer.send({ id: 1 }, { trace })).rejects.toThrow(/traces: true/);
    await producer.close();
    const traced = node.streams.produce(Orders, { ...options, traces: true });
    expect(() => traced.trySend({ id: 1 }, { trace: { traceparent: "1" } })).toThrow(RangeError);
  }));
