import { createClient, type RedisClientType } from "redis";
import type { Place, TopicSide } from "../calls.ts";
import { jsonOf, numberOfJson, numberOfText, textOf } from "../messages.ts";
import { brokerWindow, confirmations, confirming } from "./broker-side.ts";

/** Connects the package `redis` to a Unix socket, without the timer that it would start for each command. */
export function connectRedis(path: string): Promise<RedisClientType> {
  return createClient({ socket: { path, tls: false }, commandOptions: { timeout: 0 } }).connect();
}

/** Redis pub/sub through the package `redis`, which pipelines the commands of a turn. */
export async function openRedis({ address = "", payload }: Place): Promise<TopicSide> {
  const [sending, listening] = await Promise.all([connectRedis(address), connectRedis(address)]);
  // The client is faster with strings than with buffers, so the bytes are a text.
  const [encode, numberOf] = payload === "bytes" ? [textOf, numberOfText] : [jsonOf, numberOfJson];
  const window = brokerWindow();
  await listening.subscribe(confirmations, () => window.confirmed());
  return {
    address,
    async subscribe(subjects, receiver) {
      await listening.unsubscribe(confirmations); // only the publisher needs them
      const received = confirming(receiver, () => void sending.publish(confirmations, ""));
      await Promise.all(
        subjects.map((subject, place) =>
          listening.subscribe(subject, (message) => received(place, numberOf(message))),
        ),
      );
    },
    publish(subject, number) {
      void sending.publish(subject, encode(number));
      return window.sent();
    },
    flush: () => sending.ping(),
  };
}
