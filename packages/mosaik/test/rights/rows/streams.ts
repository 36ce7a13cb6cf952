import type { Consumer, StreamPolicy } from "@mosaik/streams";
import { insiders, type Scene } from "../scene.ts";
import { alwaysOnline, collect, freshNumber, guarded, only, Unguarded } from "../stream-tools.ts";
import type { Row } from "../table.ts";

function joinsGroup(way: string, allow: StreamPolicy): Row {
  return {
    way,
    protocols: ["streams"],
    needs: "insiders",
    async setUp(scene) {
      const producer = (await scene.start()).streams.produce(guarded(allow), alwaysOnline);
      return async ({ streams, peer }) => {
        const handled: number[] = [];
        const worker = streams.work(Unguarded, peer, (item) => handled.push(item));
        await scene.comesTrue(() => worker.producers.length + worker.refusals.size > 0);
        return freshNumber(scene, producer, (number) => handled.includes(number));
      };
    },
  };
}

/** The options of a producer that serves late consumers in both ways. */
const late = { recent: {}, initialState: () => [1] };

/** Says whether a new consumer gets an item that was sent earlier, and closes it. */
async function readsPast(scene: Scene, consumer: Consumer<number, unknown>): Promise<boolean> {
  await using reader = consumer;
  return await scene.comesTrue(() => reader.totals.items > 0);
}

export const rows: readonly Row[] = [
  {
    way: "consumes a stream",
    protocols: ["streams"],
    needs: "insiders",
    async setUp(scene) {
      const shop = await scene.start();
      const producer = shop.streams.produce(guarded({ consume: insiders }), alwaysOnline);
      return async ({ streams }) => {
        const consumer = streams.consume(Unguarded);
        const items = collect(consumer);
        await scene.comesTrue(() => consumer.producers.length + consumer.refusals.size > 0);
        return freshNumber(scene, producer, (number) => items.includes(number));
      };
    },
  },
  {
    way: "produces a stream",
    protocols: ["streams"],
    needs: "insiders",
    async setUp(scene) {
      const items = collect((await scene.start()).streams.consume(guarded({ produce: insiders })));
      return async ({ streams }) => {
        const producer = streams.produce(Unguarded, alwaysOnline);
        await scene.comesTrue(() => producer.consumers.length > 0);
        return freshNumber(scene, producer, (number) => items.includes(number));
      };
    },
  },
  joinsGroup("to consume joins a consumer group", { consume: insiders }),
  joinsGroup("to work joins a consumer group", { work: insiders }),
  ...(["first", "initial-state"] as const).flatMap((start): Row[] => [
    {
      way: `consumes a stream from "${start}"`,
      protocols: ["streams"],
      needs: "insiders",
      needsCatalog: true, // each attempt is a new subscription
      async setUp(scene) {
        await (await scene.start()).streams.produce(guarded({ consume: insiders }), late).send(1);
        return (visitor) => () =>
          readsPast(scene, visitor.streams.consume(Unguarded, { start, merge: true }));
      },
    },
    {
      way: `serves a stream from "${start}"`,
      protocols: ["streams"],
      needs: "insiders",
      needsCatalog: true, // each attempt is a new subscription
      async setUp(scene) {
        const { streams } = await scene.start();
        return async (visitor) => {
          await visitor.streams.produce(Unguarded, late).send(1);
          const options = { start, peers: only(visitor) };
          return () => readsPast(scene, streams.consume(guarded({ produce: insiders }), options));
        };
      },
    },
  ]),
];
