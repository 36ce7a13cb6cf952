import { expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Numbers = defineStream<number>("numbers");
const Texts = defineStream<string>("texts");

async function pair(cluster: Cluster) {
  const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
  const numbers = { producer: n0.streams.produce(Numbers), consumer: n1.streams.consume(Numbers) };
  const texts = { producer: n1.streams.produce(Texts), consumer: n0.streams.consume(Texts) };
  await cluster.within(3_000, numbers.producer.when.subscribed());
  await cluster.within(3_000, texts.producer.when.subscribed());
  return { numbers, texts };
}

it("streams of the web platform read, transform and write items", () =>
  inCluster(async (cluster) => {
    const { numbers, texts } = await pair(cluster);
    const toText = new TransformStream<number, string>({
      transform: (number, controller) => controller.enqueue(`number ${number}`),
    });
    const piped = numbers.consumer.readable().pipeThrough(toText).pipeTo(texts.producer.writable());
    for (let number = 0; number < 3; number++) await numbers.producer.send(number);
    const received = [];
    for (let count = 0; count < 3; count++)
      received.push(await texts.consumer.receive({ timeoutMs: 60_000 }));
    expect(received).toEqual(["number 0", "number 1", "number 2"]);
    await numbers.consumer.close();
    await piped;
    await texts.producer.send("it is still open");
    expect(await texts.consumer.receive({ timeoutMs: 60_000 })).toBe("it is still open");
  }));

it("a canceled stream closes its consumer", () =>
  inCluster(async (cluster) => {
    const { numbers } = await pair(cluster);
    const reader = numbers.consumer.readable().getReader();
    const pending = reader.read();
    await reader.cancel();
    expect(await pending).toEqual({ done: true, value: undefined });
    expect(await numbers.consumer.receive({ timeoutMs: 60_000 })).toBeUndefined();
    await cluster.within(1_000, numbers.producer.when.subscribed().inverse());
  }));
