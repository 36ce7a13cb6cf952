// sales.mts — npm install mosaik zod
import { createNode, defineEventLog, defineStream, defineView } from "mosaik";
import { z } from "zod";

const schema = z.object({ city: z.string(), cents: z.number() });
const Sales = defineStream("sales", { schema });
const History = defineEventLog("history", { schema });
const Revenue = defineView("revenue", {
  from: History,
  key: ({ city }) => city,
  initial: () => 0,
  reduce: (total, { cents }) => total + cents,
});

const role = process.argv[2] ?? "dashboard";
const storage = role === "recorder" ? { dir: "./sales" } : {};
const node = await createNode({ network: "sales", tags: [role], ...storage });

if (role === "shop") {
  const sales = node.streams.produce(Sales, { recent: { items: 1_000 } });
  setInterval(() => sales.trySend({ city: "Bonn", cents: 100 }), 1_000);
} else if (role === "recorder") {
  node.streams.record(Sales, await node.open(History), { unknownFields: "keep" });
} else {
  const revenue = node.views.fold(Revenue);
  await revenue.when.ready();
  setInterval(() => console.log(`Bonn: ${revenue.get("Bonn") ?? 0} cents`), 1_000);
}
