import { Deadline } from "@mosaik/primitives";
import type { StreamPolicy } from "@mosaik/streams";
import { insiders } from "../scene.ts";
import { alwaysOnline, collect, freshNumber, guarded, Unguarded } from "../stream-tools.ts";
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
        const worker = streams.work(Unguarded, (item) => handled.push(item), { group: peer });
        await scene.comesTrue(() => worker.producers.length + worker.refusals.size > 0);
        return freshNumber(scene, producer, (number) => handled.includes(number));
      };
    },
  };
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
  {
    way: "confirms that it has stored an item",
    protocols: ["streams"],
    needs: ["retain:stream:orders"],
    async setUp(scene) {
      const producer = (await scene.start()).streams.produce(Unguarded, { confirm: true });
      return ({ streams }) => {
        streams.consumeRaw(Unguarded, {
          keeps: true,
          listener: {
            onSubscribed: () => {},
            onBatch: (source, _, items, from) => source.confirm?.({ from, to: from + items }),
            onGap: () => {},
            onUnsubscribed: () => {},
          },
        });
        return async () => {
          using deadline = new Deadline(scene.clock, 3_000);
          return await producer.send(1, { signal: deadline.signal }).then(
            () => true,
            () => false,
          );
        };
      };
    },
  },
];
