// telemetry.mts — npm install mosaik zod
import { setTimeout } from "node:timers/promises";
import { createNode, defineEventLog } from "mosaik";
import { z } from "zod";

const Readings = defineEventLog("readings", {
  schema: z.object({ celsius: z.number(), at: z.date() }),
  retain: { forMs: 86_400_000 },
});
const [role = "sensor", ...seeds] = process.argv.slice(2);
const data = role === "sensor" ? "memory" : false; // the sensor is the data node
const node = await createNode({ network: "telemetry", seeds, data });
const readings = await node.open(Readings);

if (role === "sensor") {
  for (let hour = 0; ; hour++) {
    await readings.append({ celsius: 15 + 5 * Math.sin(hour / 4), at: new Date() });
    if (hour === 24) console.log(`now run: node telemetry.mts chart ${node.invite()}`);
    await setTimeout(hour < 24 ? 10 : 1_000);
  }
} else {
  // Read the stored readings, and then each new reading.
  for await (const { value } of readings.read({ start: "first" })) {
    const { celsius, at } = value;
    console.log(`${at.toISOString()} ${"*".repeat(celsius)} ${celsius.toFixed(1)}`);
  }
}
