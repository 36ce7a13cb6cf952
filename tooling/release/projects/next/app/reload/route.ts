import { defineFunction, defineMap, defineQueue, defineStream, sharedNode } from "mosaik";
import { healthHandler, metricsHandler } from "mosaik/operations";
import { z } from "zod";

// The test changes this line while `next dev` runs.
const edition = 1;

export const dynamic = "force-dynamic";

// Next.js bundles mosaik too, so after a reload these definitions may come from another copy of it than the node.
const Edition = defineFunction("edition", { input: z.null(), output: z.number() });
const Jobs = defineQueue("editions", { schema: z.null(), result: z.number() });
const Visits = defineMap("visits", { schema: z.number() });
const Items = defineStream("editions", { schema: z.literal(edition) });

async function start() {
  const node = await sharedNode({ network: "reloads", data: "memory", listen: [] });
  node.functions.serve(Edition, () => edition);
  const jobs = await node.open(Jobs);
  jobs.work(() => edition, { concurrency: 4 });
  return { node, jobs, visits: await node.open(Visits), items: node.streams.produce(Items) };
}

let starting: ReturnType<typeof start> | undefined;

export async function GET(): Promise<Response> {
  starting ??= start();
  const { node, jobs, visits, items } = await starting;
  await using consumer = node.streams.consume(Items);
  await consumer.when.subscribed();
  await items.send(edition);
  await node.transaction((tx) => tx.open(Visits).set(String(edition), edition));
  const runs = [1, 2, 3, 4].map(async () => jobs.waitFor(await jobs.add(null)));
  const probes = [
    healthHandler(node).fetch(new Request("http://localhost/readyz")),
    metricsHandler(node).fetch(new Request("http://localhost/metrics")),
  ];
  return Response.json({
    edition,
    peer: node.peer,
    handledBy: [
      await node.functions.call(Edition, null),
      await consumer.receive({ timeoutMs: 60_000 }),
      ...(await Promise.all(runs)),
    ],
    firstVisit: await visits.get("1"),
    probes: (await Promise.all(probes)).map(({ status }) => status),
  });
}
