import { createNode, defineTopic, type Node, rawCodec, type TopicDefinition } from "mosaik";
import type { Place, TopicSide } from "../calls.ts";
import { bytesOf, Message, numberOfBytes, numberOfObject, objectOf } from "../messages.ts";

const Bytes = defineTopic<Uint8Array>("bytes", { codec: rawCodec });
const Objects = defineTopic("objects", { schema: Message });

/** Starts a node on loopback. All other options have their defaults. */
export function joinNetwork(seed: string | undefined): Promise<Node> {
  const seeds = seed === undefined ? [] : [seed];
  return createNode({ network: "bench topics", listen: ["127.0.0.1:0"], mdns: false, seeds });
}

/** A topic of mosaik. The publisher awaits each publish, and needs no confirmations. */
export async function openOurs({ address, payload }: Place): Promise<TopicSide> {
  const node = await joinNetwork(address);
  if (address !== undefined) await node.discovery.when.discovered();
  return payload === "bytes"
    ? sideOf(node, Bytes, bytesOf, numberOfBytes)
    : sideOf(node, Objects, objectOf, numberOfObject);
}

function sideOf<Value>(
  node: Node,
  topic: TopicDefinition<Value>,
  make: (number: number) => Value,
  numberOf: (value: Value) => number,
): TopicSide {
  return {
    address: node.invite(),
    async subscribe(subjects, receiver, iterates) {
      const onMissed = (): void => receiver.failed(new Error("a subscription missed messages"));
      const handle = (subject: string, place: number) =>
        node.topics.subscribe(topic, subject, {
          onMessage: ({ value }) => receiver.received(place, numberOf(value)),
          onMissed,
        });
      const read = async (messages: AsyncIterable<{ value: Value }>, place: number) => {
        for await (const { value } of messages) receiver.received(place, numberOf(value));
      };
      const iterate = async (subject: string, place: number) => {
        read(await node.topics.subscribe(topic, subject), place).catch(receiver.failed);
      };
      await Promise.all(subjects.map<Promise<unknown>>(iterates ? iterate : handle));
    },
    publish: (subject, number) => node.topics.publish(topic, subject, make(number)),
    flush: async () => {}, // messages leave at the end of the turn
  };
}
