import type { TopicDefinition } from "mosaik";
import { createNode, defineTopic, type Node, rawCodec } from "mosaik";
import type { Place, TopicSide } from "../calls.ts";
import { bytesOf, Message, numberOfBytes, numberOfObject, objectOf } from "../messages.ts";

const Bytes = defineTopic<Uint8Array>("bytes", { codec: rawCodec });
const Objects = defineTopic("objects", { schema: Message });
/** How many calls of `subscribe` are pending at a time. */
const subscribesPending = 1_000;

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
      const onGap = (): void => receiver.failed(new Error("a subscription missed messages"));
      const handle = (subject: string, place: number) =>
        node.topics.subscribe(topic, subject, {
          onMessage: ({ value }) => receiver.received(place, numberOf(value)),
          onGap,
        });
      // An error in this loop is an unhandled rejection, which ends the process and fails the case.
      const read = async (messages: AsyncIterable<{ value: Value }>, place: number) => {
        for await (const { value } of messages) receiver.received(place, numberOf(value));
      };
      const iterate = async (subject: string, place: number) => {
        void read(await node.topics.subscribe(topic, subject), place);
      };
      const subscribe: (subject: string, place: number) => unknown = iterates ? iterate : handle;
      for (let first = 0; first < subjects.length; first += subscribesPending) {
        const some = subjects.slice(first, first + subscribesPending);
        await Promise.all(some.map((subject, index) => subscribe(subject, first + index)));
      }
    },
    publish: (subject, number) => node.topics.publish(topic, subject, make(number)),
    flush: async () => {}, // messages leave at the end of the turn
  };
}
