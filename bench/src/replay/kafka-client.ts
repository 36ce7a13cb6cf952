import { randomUUID } from "node:crypto";
import { Kafka, logLevel } from "kafkajs";

const topic = "readings";
const requestBytes = 500_000;

const connect = (address: string): Kafka =>
  new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });

/** Writes items to a topic that has one partition. */
export async function fillTopic(address: string, items: number, bytes: number): Promise<void> {
  const producer = connect(address).producer({ allowAutoTopicCreation: true });
  await producer.connect();
  const value = Buffer.alloc(bytes, 7);
  const perRequest = Math.floor(requestBytes / (bytes + 16));
  for (let sent = 0; sent < items; sent += perRequest) {
    const messages = Array.from({ length: Math.min(perRequest, items - sent) }, () => ({ value }));
    await producer.send({ topic, messages });
  }
  await producer.disconnect();
}

/**
 * Reads the topic from its start as a consumer group of its own. Returns the items per second, from the first one on:
 * joining a group takes time that reading does not.
 */
export async function readTopic(address: string, items: number): Promise<number> {
  const consumer = connect(address).consumer({ groupId: randomUUID() });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const perSecond = Promise.withResolvers<number>();
  let [taken, begin] = [0, 0];
  await consumer.run({
    eachBatch: async ({ batch }) => {
      if (taken === 0) begin = performance.now();
      taken += batch.messages.length;
      if (taken >= items) perSecond.resolve((taken * 1_000) / (performance.now() - begin));
    },
  });
  const result = await perSecond.promise;
  await consumer.disconnect();
  return result;
}
