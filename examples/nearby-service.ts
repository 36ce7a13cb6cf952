// rates.mts — npm install mosaik
import { createNode, defineFunction } from "mosaik";

const Rate = defineFunction<string, string>("rate", { idempotent: true });
const [role = "serve", zone = "a", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "rates", tags: [`zone=${zone}`], seeds });

if (role === "serve") {
  node.functions.serve(Rate, (currency) => `1.08 ${currency}, says zone ${zone}`);
  console.log(`now run in another zone: node rates.mts serve b ${node.invite()}`);
  console.log(`then ask from there:     node rates.mts ask b ${node.invite()}`);
} else {
  await node.functions.when.available(Rate, { atLeast: 2 });
  for (;;) {
    // Prefer this zone, then the nearest node. `prefer: "nearest"` would go by distance alone.
    const rate = await node.functions.call(Rate, "USD", {
      prefer: ({ tags, estimatedRttMs = 0 }) =>
        tags.has(`zone=${zone}`) ? 0 : 1_000 + estimatedRttMs,
    });
    console.log(rate);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
