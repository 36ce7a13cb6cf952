import { expect, it } from "vitest";
import { NamingTracer } from "../../discovery/test/naming-tracer.ts";
import { defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Orders = defineStream<{ readonly id: number }>("orders");

it("an item arrives with its trace context, also through a filter and at a node without a tracer", () =>
  inCluster(async (cluster) => {
    const tracer = new NamingTracer();
    const [n0, n1] = await Promise.all([
      cluster.nodeWith({ tracer }),
      cluster.nodeWith({ tracer }),
    ]);
    const producer = n0.streams.produce(Orders);
    const all = n1.streams.consume(Orders);
    const some = n1.streams.consume(Orders, { filter: { id: { $gt: 1 } } });
    const untraced = (await cluster.node()).streams.consume(Orders);
    await cluster.until(() => producer.consumers.length === 3);
    await producer.send({ id: 1 });
    await tracer.within("request", () => producer.send({ id: 2 }));
    for (const consumer of [all, untraced]) {
      expect([
        await consumer.receive({ timeoutMs: 60_000 }),
        await consumer.receive({ timeoutMs: 60_000 }),
      ]).toEqual([{ id: 1 }, { id: 2 }]);
    }
    expect(await some.receive({ timeoutMs: 60_000 })).toEqual({ id: 2 });
    const received = "request > send orders > receive orders";
    expect(tracer.ended).toEqual(["request > send orders", received, received]);
  }));

it("members of consumer groups get trace contexts", () =>
  inCluster(async (cluster) => {
    const tracer = new NamingTracer();
    const [n0, n1] = await Promise.all([
      cluster.nodeWith({ tracer }),
      cluster.nodeWith({ tracer }),
    ]);
    const producer = n0.streams.produce(Orders);
    const handled: unknown[] = [];
    n1.streams.work(Orders, "workers", (item) => handled.push([item, tracer.active]));
    await cluster.until(() => producer.consumers.length === 1);
    await producer.send({ id: 1 });
    tracer.within("request", () => producer.trySend({ id: 2 }));
    await producer.flush();
    expect(handled).toEqual([
      [{ id: 1 }, "process orders"],
      [{ id: 2 }, "request > send orders > process orders"],
    ]);
  }));

it("consumers of another version get items without trace contexts", () =>
  inCluster(async (cluster) => {
    const tracer = new NamingTracer();
    const [n0, n1] = await Promise.all([cluster.nodeWith({ tracer }), cluster.node()]);
    const Next = defineStream<{ readonly number: number }>("orders", {
      version: 2,
      previous: { 1: { write: ({ number }) => ({ id: number }) } },
    });
    const producer = n0.streams.produce(Next);
    const earlier = n1.streams.consume(Orders);
    const handled: unknown[] = [];
    n1.streams.work(Orders, "workers", (item) => handled.push(item));
    await cluster.until(() => producer.consumers.length === 2);
    await tracer.within("request", () => producer.send({ number: 7 }));
    await producer.flush();
    expect(handled).toEqual([{ id: 7 }]);
    expect(await earlier.receive({ timeoutMs: 60_000 })).toEqual({ id: 7 });
  }));
