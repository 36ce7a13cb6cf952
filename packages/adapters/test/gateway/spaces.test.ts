import { defineEventLog, defineFunction, defineMap, defineQueue } from "mosaik";
import { expect, test } from "vitest";
import { z } from "zod";
import { startTwoSpaces } from "../stores/cluster.ts";
import { connect, follow } from "./client.ts";

const space = "events";
const Mails = defineQueue("mails", { schema: z.number(), space });
const Stock = defineMap("stock", { schema: z.number(), space });
const Sales = defineEventLog("sales", { schema: z.number(), space });
const Prices = defineMap("prices", { schema: z.number() });
const exposed = { queues: [Mails], maps: [Stock, Prices], eventLogs: [Sales] };
const headers = { "idempotency-key": "order-1" };

test("a repeated write is answered from its record after its target has moved", {
  tags: "slow",
}, async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const writeAll = async ({ send }: ReturnType<typeof connect>) =>
    [
      await send("POST /queues/mails/jobs", { json: { value: 1 }, headers }),
      await send("PUT /maps/stock/entries/nail", { json: 1, headers }),
      await send("POST /logs/sales/events", { json: { value: 1 }, headers }),
    ].map(({ status, body, headers }) => [status, body, headers.has("idempotent-replayed")]);
  const gateway = connect(await cluster.addNode(), exposed);
  const first = await writeAll(gateway);
  expect(first).toEqual([
    [202, { id: expect.any(String), isNew: true }, false],
    [204, "", false],
    [200, { isNew: true }, false],
  ]);
  await (await node.open(Stock)).set("nail", 2);

  await site.move("default", "mails", "stock", "sales");
  const replayed = first.map(([status, body]) => [status, body, true]);
  expect(await writeAll(gateway)).toEqual(replayed);
  expect(await writeAll(connect(await cluster.addNode(), exposed))).toEqual(replayed);
  expect(await site.placeOf("mails##gateway.idempotency")).toEqual(["default"]);
  expect(await (await node.open(Mails)).counts()).toMatchObject({ waiting: 1 });
  expect(await (await node.open(Stock)).get("nail")).toBe(2);
  expect(await (await node.open(Sales)).status()).toMatchObject({ nextOffset: 1 });
});

test("a position in a log stays valid across a move, and an open stream goes on", async () => {
  await using site = await startTwoSpaces();
  const { send, start } = connect(site.node, exposed);
  const append = (value: number) => send("POST /logs/sales/events", { json: { value } });
  await append(1);
  const positions = [
    (await send("GET /logs/sales/events")).body.next,
    (await send("GET /logs/sales/events?start=latest")).body.next,
  ];
  const stream = await follow(site.node, start("GET /logs/sales?start=latest"));
  await site.move("default", "sales");
  await append(2);
  expect(await stream.until(/"value":2/)).not.toContain("problem");
  for (const next of positions) {
    const { events } = (await send(`GET /logs/sales/events?start=${next}`)).body;
    expect(events).toMatchObject([{ offset: 1, value: 2 }]);
  }
});

test("requests that wait for one space leave room for those of another", {
  tags: "slow",
}, async () => {
  await using site = await startTwoSpaces();
  const { node, cluster, dataNodes } = site;
  const Charge = defineFunction("charge", { output: z.number() });
  node.functions.serve(Charge, () => 7);
  const options = { ...exposed, limits: { requests: 2 } };
  const { send, start } = connect(node, options);
  const calls = connect(node, { functions: [Charge], idempotency: { space } });
  expect((await calls.send("POST /functions/charge", { headers })).body).toBe(7);
  await send("PUT /maps/stock/entries/nail", { json: 1 });
  cluster.crash(dataNodes.default);

  const waiting = [1, 2].map(() => start("GET /maps/prices/entries/nail"));
  await cluster.advance(100);
  expect((await send("GET /maps/prices/entries/nail")).status).toBe(429);
  const writing = start("PUT /maps/stock/entries/nail", { json: 2, headers });
  expect((await cluster.advanceUntil(writing, { withinMs: 200 })).status).toBe(204);
  const again = await calls.send("POST /functions/charge", { headers });
  expect([again.body, again.headers.has("idempotent-replayed")]).toEqual([7, true]);
  expect(await cluster.advanceUntil(Promise.all(waiting))).toMatchObject([
    { status: 503 },
    { status: 503 },
  ]);
});
