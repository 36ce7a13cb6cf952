import { connect, type Msg } from "@nats-io/transport-node";
import type { Place, TopicSide } from "../calls.ts";
import { bytesOf, jsonOf, numberOfBytes, numberOfJson } from "../messages.ts";
import { brokerWindow, confirmations, confirming } from "./broker-side.ts";

/** Core NATS, with callbacks, which are faster than its iterators. The client writes once per turn. */
export async function openNats({ address = "", payload }: Place): Promise<TopicSide> {
  const nats = await connect({ servers: address });
  const encode = payload === "bytes" ? bytesOf : jsonOf;
  const numberOf = (message: Msg): number =>
    payload === "bytes" ? numberOfBytes(message.data) : numberOfJson(message.string());
  const window = brokerWindow();
  const confirmed = nats.subscribe(confirmations, { callback: () => window.confirmed() });
  await nats.flush();
  return {
    address,
    async subscribe(subjects, receiver) {
      confirmed.unsubscribe(); // only the publisher needs them
      const received = confirming(receiver, () => nats.publish(confirmations));
      for (const [place, subject] of subjects.entries()) {
        nats.subscribe(subject, {
          callback: (error, message) =>
            error === null ? received(place, numberOf(message)) : receiver.failed(error),
        });
      }
      await nats.flush();
    },
    publish(subject, number) {
      nats.publish(subject, encode(number));
      return window.sent();
    },
    flush: () => nats.flush(),
  };
}
