import * as v from "valibot";
import { expect, it } from "vitest";
import { channelsMax } from "../../transport/src/memory/links.ts";
import { defineStream } from "../src/index.ts";
import { inCluster, type Node } from "./cluster.ts";

const Quotes = defineStream<number>("quotes");
const problemsOf = ({ status }: Node) => status.value.problems.map(({ name }) => name);

it.each(["accepted", "refused", "producer"] as const)(
  "the limit for one node is reported until the %s end closes",
  (closing) =>
    inCluster(async (cluster) => {
      const [hub, web] = [await cluster.node(), await cluster.node()];
      const producer = hub.streams.produce(Quotes, { maxConsumersPerPeer: 1 });
      const accepted = web.streams.consume(Quotes);
      await accepted.when.subscribed();
      const refused = web.streams.consume(Quotes);
      await cluster.until(() => refused.refusals.size > 0);
      expect(problemsOf(web)).toEqual(["stream.too-many-consumers"]);
      await { accepted, refused, producer }[closing].close();
      await cluster.until(() => problemsOf(web).length === 0);
    }),
);

it("a consumer that waits for a place of maxConsumers is no problem", () =>
  inCluster(async (cluster) => {
    const [hub, web] = [await cluster.node(), await cluster.node()];
    hub.streams.produce(Quotes, { maxConsumers: 1 });
    await hub.streams.consume(Quotes).when.subscribed();
    const standby = web.streams.consume(Quotes);
    await cluster.until(() => standby.refusals.size > 0);
    expect(problemsOf(web)).toEqual([]);
  }));

it.each([0, 1, 2, 4, 8])(
  "a node that closes %i ms after a consumer starts is not incompatible",
  (afterMs) =>
    inCluster(async (cluster) => {
      const [hub, web] = [await cluster.node(), await cluster.node()];
      hub.streams.produce(Quotes);
      const { catalog } = web.discovery;
      await cluster.until(
        () => [...catalog.value.offering("stream.producer", Quotes.id)].length > 0,
      );
      const seen: string[] = [];
      web.status.subscribe(() => seen.push(...problemsOf(web)));
      web.streams.consume(Quotes);
      await cluster.sleep(afterMs);
      await hub.close();
      await cluster.until(() => !catalog.value.peers.has(hub.peer));
      expect(seen).toEqual([]);
    }),
);

it.each(["consumers", "peer"])(
  "a connection without free channels is reported until the end of its %s",
  { tags: "slow" },
  (closing) =>
    inCluster(async (cluster) => {
      const [hub, web] = [await cluster.node(), await cluster.node()];
      const consumers = [];
      for (let number = 0; consumers.length < channelsMax; number++) {
        const stream = defineStream<number>(`stream-${number}`);
        hub.streams.produce(stream);
        for (let count = 0; count < 16; count++) consumers.push(web.streams.consume(stream));
        await cluster.sleep(100);
      }
      await cluster.until(() => problemsOf(web).length > 0, 10_000);
      expect(problemsOf(web)).toEqual(["connection.full"]);
      const reported = web.status.value;
      await cluster.sleep(20_000);
      expect(web.status.value).toBe(reported);
      for (const each of closing === "peer" ? [hub] : consumers.slice(0, 16)) await each.close();
      await cluster.until(() => problemsOf(web).length === 0, 10_000);
    }),
);

it("a consumer that skips items is reported until five minutes after the last, or until it closes", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const producer = (await cluster.node()).streams.produce(Quotes);
    const consumer = node.streams.consume(defineStream("quotes", { schema: v.literal(1) }));
    const skipOne = async (): Promise<void> => {
      for (const item of [0, 1]) await producer.send(item);
      await consumer.receive({ timeoutMs: 60_000 });
    };
    await skipOne();
    await cluster.sleep(10_000);
    await skipOne();
    await cluster.sleep(299_000);
    expect(problemsOf(node)).toEqual(["schema.mismatch"]);
    await cluster.until(() => problemsOf(node).length === 0, 2_000);
    await skipOne();
    expect(problemsOf(node)).toEqual(["schema.mismatch"]);
    await consumer.close();
    expect(problemsOf(node)).toEqual([]);
  }));
