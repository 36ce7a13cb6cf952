import { defineEventLog, defineStream } from "mosaik";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { loseQuorum } from "../stores/cluster.ts";
import { connect, follow } from "./client.ts";

const Numbers = defineEventLog("numbers", { schema: z.number(), retain: { forMs: 60_000 } });
const eventLogs = [Numbers];
const path = "/logs/numbers/events";

const eventsOf = (...values: unknown[]) => values.map((value) => ({ value }));
const valuesOf = (page: { events: { value: unknown }[] }) => page.events.map(({ value }) => value);
const after = (text: string) => ({
  headers: { "last-event-id": text.match(/(?<=^id: ).*/gm)?.at(-1) ?? "" },
});
/** The events of a stream, each as its name and its data, or for an item its value. */
const summaryOf = (text: string) =>
  [...text.matchAll(/^event: (.*)\ndata: (.*)/gm)].map(([, name, data = ""]) =>
    name === "item" ? JSON.parse(data).value : `${name} ${data}`,
  );

test("events are appended with ids and keys, and read in pages", async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { eventLogs });
  const json = { value: 7, id: "a", key: "k" };
  expect((await send(`POST ${path}`, { json })).body).toEqual({ offset: 0, isNew: true });
  expect((await send(`POST ${path}`, { json })).body).toEqual({ offset: 0, isNew: false });
  const list = [json, { value: 8 }, { value: 9, id: "b" }, { value: 9, id: "b" }];
  expect((await send(`POST ${path}`, { json: list })).body).toEqual(
    [false, true, true, false].map((isNew) => ({ isNew })),
  );

  const { body: first } = await send(`GET ${path}?limit=1`);
  expect(first.events).toEqual([{ ...json, offset: 0, at: expect.stringMatching(/^\d{4}-.+Z$/) }]);
  const { body: second } = await send(`GET ${path}?start=${first.next}`);
  expect(valuesOf(second)).toEqual([8, 9]);
  expect((await send(`GET ${path}?start=${second.next}`)).body).toEqual({ ...second, events: [] });
  expect(valuesOf((await send(`GET ${path}?start=2`)).body)).toEqual([9]);
  expect((await send(`GET ${path}?start=4`)).status).toBe(404);
  expect((await send(`GET ${path}?start=soon`)).status).toBe(400);
});

test("an event of a recording says how many items are missing before it", async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { eventLogs });
  // The log does not accept a text, so the recording lacks those items.
  const Items = defineStream("items", { schema: z.any() });
  node.streams.record(Items, await node.open(Numbers), { unknownFields: "drop", onGap: () => {} });
  await node.streams.produce(Items).sendMany([1, "a", "b", 2]);
  await node.sleep(500);
  const { events } = (await send(`GET ${path}`)).body;
  expect(events).toMatchObject([{ value: 1 }, { value: 2, missingBefore: 2 }]);
  expect(events[0]).not.toHaveProperty("missingBefore");
});

test("a list is appended whole or not at all, and once for its idempotency key", async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { eventLogs });
  const invalid = await send(`POST ${path}`, { json: eventsOf(1, "2") });
  expect(invalid.body.errors).toMatchObject([{ field: "1.value" }]);
  const tooMany = await send(`POST ${path}`, { json: eventsOf(...Array(1_001).fill(1)) });
  expect(tooMany.status).toBe(400);

  const keyed = { json: eventsOf(...Array(1_000).fill(1)), headers: { "idempotency-key": "k" } };
  expect((await send(`POST ${path}`, keyed)).body).toEqual(Array(1_000).fill({ isNew: true }));
  expect((await send(`POST ${path}`, keyed)).headers.get("idempotent-replayed")).toBe("true");
  expect((await (await node.open(Numbers)).status()).nextOffset).toBe(1_000);
});

test("of concurrent requests with one id only one is told that it is new, also when they are repeated", async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { eventLogs });
  const post = async (key: string) => {
    const request = { json: { value: 1, id: "a" }, headers: { "idempotency-key": key } };
    return (await send(`POST ${path}`, request)).body;
  };
  const outcomes = await Promise.all(["k", "l", "m"].map(post));
  expect(outcomes.map(({ isNew }) => isNew).sort()).toEqual([false, false, true]);
  expect(await Promise.all(["k", "l", "m"].map(post))).toEqual(outcomes);
});

test("a client resumes exactly at another gateway, even before its first event", async () => {
  await using node = await createTestNode();
  const log = await node.open(Numbers);
  await log.append(0);
  const resume = (text: string) =>
    follow(node, connect(node, { eventLogs }).start("GET /logs/numbers?start=latest", after(text)));
  const opening = await (await resume("")).until(/\n\n/);
  expect(summaryOf(opening)).toEqual(['start {"offset":1}']);

  await log.appendMany(eventsOf(1, 2) as { value: number }[]);
  const some = await (await resume(opening)).until(/"value":1/);
  const client = await resume(some);
  await log.append(3);
  expect(summaryOf(some + (await client.until(/"value":3/)))).toEqual([
    'start {"offset":1}',
    1,
    'start {"offset":2}',
    2,
    3,
  ]);
});

test("a client that does not read has nothing buffered, and is told once what it has missed", async () => {
  await using node = await createTestNode();
  const log = await node.open(Numbers);
  const { start, send } = connect(node, { eventLogs });
  const slow = await follow(node, start("GET /logs/numbers"));
  for (const value of [0, 1, 2]) await log.append(value);
  await node.advance(70_000);
  await log.append(3);

  const text = await slow.until(/gap/);
  expect(summaryOf(text)).toEqual(['start {"offset":0}', 'gap {"from":0,"to":3}']);
  const again = await follow(node, start("GET /logs/numbers", after(text)));
  expect(summaryOf(await again.until(/value/))).toEqual(['start {"offset":3}', 3]);

  const { body: problem } = await send(`GET ${path}?start=1`);
  expect(problem).toMatchObject({ status: 410, code: "EVENTS_MISSED", from: 1, to: 3 });
  expect(valuesOf((await send(`GET ${path}?start=${problem.next}`)).body)).toEqual([3]);
});

test("an event that does not fit the schema or JSON is reported, and the reader goes on", async () => {
  await using node = await createTestNode();
  const log = await node.open(defineEventLog("any", { schema: z.unknown() }));
  await log.appendMany(eventsOf([0], "one", [Number.NaN], [3]));
  const Lists = defineEventLog("any", { schema: z.array(z.unknown()) });
  const { start, send } = connect(node, { eventLogs: [Lists] });
  const client = await follow(node, start("GET /logs/any"));
  expect(summaryOf(await client.until(/\[3\]/)).slice(1)).toEqual([
    [0],
    'unreadable {"offset":1}',
    'unreadable {"offset":2}',
    [3],
  ]);

  const pages: unknown[] = [];
  for (let next = "first"; pages.length < 4; ) {
    const { body } = await send(`GET /logs/any/events?start=${next}`);
    pages.push(body.events ? valuesOf(body) : `${body.code} ${body.offset}`);
    next = body.next;
  }
  expect(pages).toEqual([[[0]], "UNREADABLE_VALUE 1", "UNREADABLE_VALUE 2", [[3]]]);
});

test("a position in a log that was dropped and filled again is refused", async () => {
  await using node = await createTestNode();
  const { start, send } = connect(node, { eventLogs });
  await send(`POST ${path}`, { json: eventsOf(0, 1) });
  const client = await follow(node, start("GET /logs/numbers?start=latest"));
  const opening = await client.until(/\n\n/);
  await node.data.drop("numbers");
  await send(`POST ${path}`, { json: eventsOf(7, 8, 9) });

  expect(await client.until(/data/)).toContain('"code":"POSITION_LOST"');
  const refused = await send("GET /logs/numbers", after(opening));
  expect([refused.status, refused.body.code]).toEqual([410, "POSITION_LOST"]);
});

test("a client that reconnects during an outage or a shutdown is not given a status that stops it", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 3 });
  const { gateway, send } = connect(cluster.dataNodes[0] as never, { eventLogs });
  const reconnecting = after("id: 0-1");
  await loseQuorum(cluster);
  expect((await send("GET /logs/numbers")).status).toBe(503);
  const stream = /^id: 0-1\nevent: problem\ndata: .*"retryable":true}\n\n$/;
  const { status, body } = await send("GET /logs/numbers", reconnecting);
  expect([status, body]).toEqual([200, expect.stringMatching(stream)]);
  await gateway.close();
  expect((await send("GET /logs/numbers", reconnecting)).body).toMatch(stream);
});
