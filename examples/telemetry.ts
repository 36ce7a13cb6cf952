// telemetry.mts — npm install mosaik zod
import { setTimeout } from "node:timers/promises";
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Reading = defineStream("reading", {
  schema: z.object({ celsius: z.number(), at: z.date() }),
});
const [role = "sensor", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "telemetry", seeds });

if (role === "sensor") {
  await node.history.retain(Reading, { items: 100_000, ageMs: 86_400_000 });
  const readings = node.streams.produce(Reading);
  await readings.when.subscribed(); // waits until the history has subscribed
  for (let hour = 0; ; hour++) {
    readings.trySend({ celsius: 15 + 5 * Math.sin(hour / 4), at: new Date() });
    if (hour === 24) console.log(`now run: node telemetry.mts chart ${node.invite()}`);
    await setTimeout(hour < 24 ? 10 : 1_000);
  }
} else {
  // Replay the stored readings, and then continue with the live readings.
  for await (const { celsius, at } of node.history.consume(Reading, { start: "first" }))
    console.log(`${at.toISOString()} ${"*".repeat(celsius)} ${celsius.toFixed(1)}`);
}
