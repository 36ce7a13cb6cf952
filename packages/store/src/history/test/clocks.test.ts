import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { defineView } from "../index.ts";
import { inCluster, type Node } from "./replay/cluster.ts";

const Text = defineStream<string>("text");
const Count = defineView("count", {
  from: Text,
  initial: () => 0,
  reduce: (count) => count + 1,
});

const secretKey = new Uint8Array(32).fill(7);

async function sendThree(node: Node, run: string, subscribers: number): Promise<void> {
  const producer = node.streams.produce(Text, { onlineWhen: { atLeast: subscribers } });
  for (let n = 0; n < 3; n++) await producer.send(`${run} ${n}`);
  await producer.flush();
}

test.each([
  [-3_000, "close"],
  [-8_000, "close"],
  [-8_000, "crash"],
  [-3_600_000, "close"],
  [-3_600_000, "crash"],
] as const)(
  "each item of a producer arrives once although it starts again with its clock at %d ms, after a %s",
  (skewMs, end) =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      await hub.history.retain(Text);
      const view = hub.views.fold(Count);
      const first = await cluster.node({ secretKey });
      await sendThree(first, "one", 2);
      await cluster.until(() => view.get() === 3);
      if (end === "close") await first.close();
      else cluster.kill(first);
      await cluster.sleep(1_000);
      const clock = cluster.world.clock({ skewMs });
      await sendThree(await cluster.node({ secretKey, clock }), "two", 2);
      await cluster.until(() => view.get() === 6);
      const late = await cluster.node();
      const reader = late.history.consume(Text, { start: "first" });
      const items: (string | undefined)[] = [];
      while (items.length < 6) items.push(await reader.receive());
      expect(items).toEqual(["one 0", "one 1", "one 2", "two 0", "two 1", "two 2"]);
      const lateView = late.views.fold(Count);
      await cluster.until(() => lateView.get() === 6);
      await cluster.sleep(5_000);
      expect(reader.tryReceive()).toBeUndefined();
      expect([view.get(), view.missed, lateView.get(), lateView.missed]).toEqual([6, 0, 6, 0]);
    }),
);

test.each([-3_600_000, 3_600_000])(
  "items are retained for as long as they should although the clock was %d ms ahead at first",
  (skewMs) =>
    inCluster(async (cluster) => {
      const clock = cluster.world.clock({ skewMs });
      const hub = await cluster.node({ clock });
      const { status } = await hub.history.retain(Text, { ageMs: 60_000 });
      const producer = hub.streams.produce(Text);
      await producer.send("one");
      await cluster.sleep(20_000);
      clock.step(-skewMs);
      await cluster.sleep(30_000);
      expect(status.value.items).toBe(1);
      await cluster.sleep(15_000);
      expect(status.value.items).toBe(0);
    }),
);
