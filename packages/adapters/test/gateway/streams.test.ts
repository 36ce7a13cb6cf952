import { defineFunction, itemsOf } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { connect, follow } from "./client.ts";
import { Count, maps, Prices, runShop, streams } from "./shop.ts";

test("a stream sends its items, heartbeats while it is idle, and a gap after a reconnection", async () => {
  await using node = await createTestNode();
  const producer = node.streams.produce(Prices);
  const { start } = connect(node, { streams });
  const client = await follow(node, start("GET /streams/prices"));
  await producer.send({ sku: "a\nb", cents: 1 });

  expect(await client.until(/cents/)).toBe(
    'id: live\nevent: start\ndata: {}\n\nevent: item\ndata: {"sku":"a\\nb","cents":1}\n\n',
  );
  expect(await client.until(/\n\n/)).toBe(": heartbeat\n\n");
  const again = await follow(
    node,
    start("GET /streams/prices", { headers: { "last-event-id": "live" } }),
  );
  expect(await again.until(/count/)).toContain('event: gap\ndata: {"count":null}');
});

test("a client that does not read holds up no producer, and is told how much it has missed", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const producer = node.streams.produce(Prices);
  const client = await follow(node, connect(node, { streams }).start("GET /streams/prices"));
  const sent = 300;
  for (let cents = 1; cents <= sent; cents++)
    await producer.send({ sku: "x".repeat(60_000), cents });

  const text = await client.until(new RegExp(`"cents":${sent}}\n\n$`));
  const missed = [...text.matchAll(/"count":(\d+)/g)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
  expect(missed).toBeGreaterThan(0);
  expect(missed + text.split("event: item").length - 1).toBe(sent);
});

test("streams have a limit of their own, and a client that leaves frees its place and its consumer", async () => {
  await using node = await createTestNode();
  const producer = node.streams.produce(Prices);
  const { start, send } = connect(node, { streams, maps, limits: { streams: 1 } });
  expect((await send("HEAD /streams/prices")).status).toBe(200);
  const first = await follow(node, start("GET /streams/prices"));
  expect((await send("GET /streams/prices")).status).toBe(429);
  expect((await send("GET /maps/stock/entries")).status).toBe(200);
  expect(producer.consumers.length).toBe(1);

  await first.cancel();
  const second = new AbortController();
  await follow(node, start("GET /streams/prices", { signal: second.signal }));
  second.abort();
  await node.advance(1_000);
  expect(producer.consumers.length).toBe(0);
});

test("a streamed output ends with an event that says whether it is complete", async () => {
  await using node = await createTestNode();
  await runShop(node);
  const Broken = defineFunction("broken", { output: itemsOf(z.int()) });
  node.functions.serve(Broken, async function* () {
    yield 1;
    throw new Error("it broke");
  });
  const Missing = defineFunction("missing", { output: itemsOf(z.int()) });
  const { send } = connect(node, { functions: [Count, Broken, Missing] });

  expect((await send("POST /functions/count", { json: 2 })).body).toBe(
    ": open\n\nevent: item\ndata: 1\n\nevent: item\ndata: 2\n\nevent: end\ndata: {}\n\n",
  );
  expect((await send("POST /functions/broken")).body).toMatch(
    /data: 1\n\nevent: problem\ndata: .*HANDLER_FAILED.*\n\n$/,
  );
  expect((await send("POST /functions/missing")).status).toBe(503);
});

test("close() ends the streams, refuses new requests, and finishes the open requests", async () => {
  await using node = await createTestNode();
  const Slow = defineFunction("slow", { output: z.string() });
  node.functions.serve(Slow, () => node.sleep(5_000).then(() => "done"));
  const { gateway, start, finish, send } = connect(node, {
    streams,
    functions: [Slow],
    limits: { requests: 1 },
  });
  const slow = start("POST /functions/slow");
  const startMs = node.now();
  const client = await follow(node, start("GET /streams/prices"));
  expect((await send("POST /functions/slow")).status).toBe(429);

  const closed = gateway.close();
  expect(await client.until(/problem/)).toContain('"code":"CLOSED"');
  expect((await send("POST /functions/slow")).status).toBe(503);
  await node.advanceUntil(closed);
  expect(node.now() - startMs).toBeGreaterThanOrEqual(5_000);
  expect((await finish(slow)).body).toBe("done");
});

test("a call whose streamed output close() cuts off is not retryable", async () => {
  await using node = await createTestNode();
  const Endless = defineFunction("endless", { output: itemsOf(z.int()) });
  node.functions.serve(Endless, async function* (_, { signal }) {
    yield 1;
    await node.sleep(Number.POSITIVE_INFINITY, signal);
  });
  const { gateway, start } = connect(node, { functions: [Endless] });
  const client = await follow(node, start("POST /functions/endless"));
  await client.until(/data: 1/);

  const closed = gateway.close();
  expect(await client.until(/problem/)).toMatch(
    /"code":"UNKNOWN_OUTCOME".*may or may not.*"retryable":false/,
  );
  await node.advanceUntil(closed);
});

test.each(["gateway", "handler"] as const)(
  "a subscriber is told to call again when the %s closes",
  async (closing) => {
    await using node = await createTestNode();
    const Ticks = defineFunction("ticks", { output: itemsOf(z.int()), subscription: true });
    const handler = node.functions.serve(Ticks, async function* (_, { signal }) {
      yield 1;
      await node.sleep(Number.POSITIVE_INFINITY, signal);
    });
    const { gateway, start } = connect(node, { functions: [Ticks] });
    const client = await follow(node, start("POST /functions/ticks"));
    await client.until(/data: 1/);

    const closed = { gateway, handler }[closing].close();
    expect(await client.until(/problem/)).toContain(
      '"code":"UNKNOWN_OUTCOME","detail":"The subscription has ended, so call again.","retryable":false',
    );
    await node.advanceUntil(closed);
  },
);
