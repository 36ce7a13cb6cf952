import { encodeId, superjsonCodec } from "@mosaik/primitives";
import { encodeUtf8 } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { defineTopic } from "../../src/topics/index.ts";
import { offerKinds } from "../../src/topics/registrars.ts";
import { type LinkMessage, type TopicLink, TopicProtocol } from "../../src/topics/wire.ts";
import { collect, inCluster, Numbers, range } from "./cluster.ts";

function endOf(link: TopicLink): Promise<string> {
  return new Promise((resolve) =>
    link.listen({ message() {}, data() {}, closed: ({ name }) => resolve(name) }),
  );
}

const interest = (...add: string[]): LinkMessage => ({
  kind: "interest",
  add,
  remove: [],
  more: false,
});

it.each<[string, LinkMessage[]]>([
  ["returns credit that it never had", [{ kind: "credit", bytes: 1 }]],
  ["adds a pattern twice", [interest("a", "a")]],
  ["sends a message of publishers", [{ kind: "end" }]],
])("a subscriber that %s loses its link", (_, messages) =>
  inCluster(async (cluster) => {
    const [publisher, hostile] = [await cluster.node(), await cluster.manual()];
    await publisher.topics.publish(Numbers, "other", 0);
    await cluster.sleep(500);
    const link = await hostile.context.open(TopicProtocol, publisher.peer);
    const entry = hostile.discovery.signedEntry;
    link.send({ kind: "open", topic: encodeId(Numbers.id), codec: superjsonCodec.id, entry });
    for (const message of messages) link.send(message);
    expect(await cluster.within(500, endOf(link))).toBe("protocol-violation");
  }),
);

it("a subscriber that keeps asking but returns no credit loses its link", () =>
  inCluster(async (cluster) => {
    const Texts = defineTopic("numbers");
    const publisher = await cluster.node({ topics: { queueBytes: 100_000 } });
    const hostile = await cluster.manual();
    await publisher.topics.publish(Texts, "other", 0);
    await cluster.sleep(500);
    const link = await hostile.context.open(TopicProtocol, publisher.peer);
    const entry = hostile.discovery.signedEntry;
    link.send({ kind: "open", topic: encodeId(Numbers.id), codec: superjsonCodec.id, entry });
    link.send(interest("big"));
    const ended = endOf(link);
    await cluster.sleep(100);
    for (const _ of range(2)) {
      await publisher.topics.publish(Texts, "big", "x".repeat(3_000_000));
      await cluster.sleep(100);
    }
    for (const _ of range(2_000)) link.send(interest());
    expect(await cluster.within(500, ended)).toBe("too-slow");
  }));

it.each([
  ["a subject that is longer than its frame", Uint8Array.of(0, 9, 97)],
  ["a wildcard as its subject", Uint8Array.of(0, 1, 42, ...encodeUtf8('{"json":1}'))],
  ["a subject that is not UTF-8", Uint8Array.of(0, 1, 0xff, ...encodeUtf8('{"json":1}'))],
  ["an empty frame", Uint8Array.of()],
])("a publisher that sends %s loses its link, and others go on", (_, payload) =>
  inCluster(async (cluster) => {
    const [subscriber, publisher] = [await cluster.node(), await cluster.node()];
    const got = await collect(subscriber, "*");
    const hostile = await cluster.manual();
    const ended = new Promise((resolve) =>
      hostile.context.serve(TopicProtocol, (link) => {
        resolve(endOf(link));
        link.sendData(frame(frameKinds.data, payload));
      }),
    );
    hostile.discovery.offer(offerKinds.publish, Numbers.id);
    expect(await cluster.within(1_000, ended)).toBe("protocol-violation");
    await publisher.topics.publish(Numbers, "a", 2);
    await cluster.until(() => got.values.length > 0);
    expect(got.values).toEqual([2]);
  }),
);

it("a publisher that has ended is not linked to again, even if its offer stays", () =>
  inCluster(async (cluster) => {
    const subscriber = await cluster.node();
    const got = await collect(subscriber, "a");
    const publisher = await cluster.manual();
    let links = 0;
    publisher.context.serve(TopicProtocol, (link) => {
      links++;
      const message = ({ kind }: LinkMessage): void => {
        if (kind !== "interest") return;
        link.send({ kind: "applied" });
        link.send({ kind: "end", idleMs: 0 });
      };
      link.listen({ message, closed() {} });
    });
    publisher.discovery.offer(offerKinds.publish, Numbers.id);
    await cluster.sleep(2_000);
    expect([links, got.losses]).toEqual([1, []]);
  }));
