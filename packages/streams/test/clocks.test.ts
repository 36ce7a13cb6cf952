import { expect, test } from "vitest";
import { defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Text = defineStream<string>("text");

test.each([-3_600_000, -60_000, 60_000, 3_600_000])(
  "items flow within seconds after a clock that was %d ms ahead is right",
  (skewMs) =>
    inCluster(async (cluster) => {
      await cluster.node();
      const wrong = await cluster.nodeWith({ skewMs });
      const right = await cluster.node();
      const pairs = [
        [wrong, right],
        [right, wrong],
      ].map(
        ([from, to]) =>
          [from?.streams.produce(Text), to?.streams.consume(Text, { own: false })] as const,
      );
      await cluster.sleep(120_000);
      wrong.clock.step(-skewMs);
      for (const [producer, consumer] of pairs) {
        await cluster.until(() => producer?.online === true, 3_000);
        await producer?.send("now");
        expect(await consumer?.receive({ timeoutMs: 60_000 })).toBe("now");
      }
    }),
);
