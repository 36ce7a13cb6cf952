import { defineFunction, defineMap, defineQueue } from "mosaik";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { connect, token } from "./client.ts";
import { Stock } from "./shop.ts";

const Charge = defineFunction("charge", {
  input: z.object({ cents: z.int(), card: z.string() }),
  output: z.int(),
});
const charge = "POST /functions/charge";
const headers = { "idempotency-key": "order-1" };
const sent = { json: { cents: 5, card: "visa" }, headers };

test("a call runs once for its key, through any gateway, until the key expires", async () => {
  await using node = await createTestNode();
  let runs = 0;
  node.functions.serve(Charge, () => ++runs);
  const options = { functions: [Charge], idempotency: { ttlMs: 60_000 } };
  const [first, second] = [connect(node, options), connect(node, options)];

  expect((await first.send(charge, sent)).body).toBe(1);
  const again = await second.send(charge, { json: { card: "visa", cents: 5 }, headers });
  expect([again.body, again.headers.get("idempotent-replayed")]).toEqual([1, "true"]);
  const other = await second.send(charge, { json: { cents: 6, card: "visa" }, headers });
  expect(other.body).toMatchObject({ status: 422, code: "IDEMPOTENCY_KEY_REUSED" });
  await node.advance(61_000);
  expect((await first.send(charge, sent)).body).toBe(2);
});

test("a key belongs to its token, also while tokens are rotated", { tags: "slow" }, async () => {
  await using node = await createTestNode();
  let runs = 0;
  node.functions.serve(Charge, () => ++runs);
  const ask = async (used: string, ...others: string[]) => {
    const { send } = connect(node, { functions: [Charge], token: [...others, used] });
    const authorization = `Bearer ${used}`;
    return (await send(charge, { ...sent, headers: { ...headers, authorization } })).body;
  };
  expect(await ask(token, `${token}-new`)).toBe(1);
  expect(await ask(token)).toBe(1);
  expect(await ask(`${token}-new`, token)).toBe(1);
  expect(await ask(`${token}-stranger`)).toBe(2);
});

test("a gateway does not replay the response to a call that its node may not make", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const [inner, outer] = [await cluster.addNode(), await cluster.addNode()];
  const Salary = defineFunction("salary", {
    output: z.number(),
    allow: { call: ({ peer }) => peer === inner.peer },
  });
  inner.functions.serve(Salary, () => 4_200);
  const ask = (node: typeof inner) =>
    connect(node, { functions: [Salary] }).send("POST /functions/salary", { headers });
  expect((await ask(inner)).body).toBe(4_200);
  expect((await ask(outer)).status).toBe(403);
  expect((await ask(inner)).headers.get("idempotent-replayed")).toBe("true");
});

test("another user of the map can neither read a response nor pass one off for another key", async () => {
  await using node = await createTestNode();
  const Salary = defineFunction("salary", { output: z.string() });
  node.functions.serve(Salary, () => "a secret");
  const { send } = connect(node, { functions: [Salary] });
  const ask = (key: string) =>
    send("POST /functions/salary", { headers: { "idempotency-key": key } });
  const map = await node.open(
    defineMap("gateway.idempotency", { schema: z.instanceof(Uint8Array) }),
  );
  await ask("first");
  const { value: record } = await map.values().next();
  expect(new TextDecoder().decode(record)).not.toContain("a secret");

  await ask("second");
  for await (const address of map.keys()) await map.set(address, record);
  expect((await ask("first")).body).toBe("a secret");
  expect((await ask("second")).body).toMatchObject({ code: "UNKNOWN_OUTCOME" });
});

test("a call with a key outlives its client, and a retry meanwhile gets 409", async () => {
  await using node = await createTestNode();
  let runs = 0;
  node.functions.serve(Charge, async (_, { signal }) => {
    runs++;
    await node.sleep(2_000, signal);
    return runs;
  });
  const { start, send } = connect(node, { functions: [Charge] });
  const client = new AbortController();
  void start(charge, { ...sent, signal: client.signal });
  await node.advanceUntil(() => runs === 1);
  client.abort();

  expect((await send(charge, sent)).body).toMatchObject({
    status: 409,
    code: "IN_PROGRESS",
    retryable: true,
  });
  await node.advance(3_000);
  expect(await send(charge, sent)).toMatchObject({ status: 200, body: 1 });
});

test("a key stays free if no handler ran, and keeps the failure if a handler ran", async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { functions: [Charge] });
  expect((await send(`${charge}?timeoutMs=100`, sent)).status).toBe(503);
  let runs = 0;
  node.functions.serve(Charge, () => {
    throw new Error(`failure ${++runs}`);
  });
  expect([(await send(charge, sent)).status, (await send(charge, sent)).status, runs]).toEqual([
    502, 502, 1,
  ]);
});

test.each([
  { idempotent: false, status: 504, runs: 1 },
  { idempotent: true, status: 200, runs: 2 },
])(
  "after a gateway has crashed during a call, a retry gets $status if idempotent is $idempotent",
  { tags: "slow" },
  async (expected) => {
    const Pay = defineFunction("pay", { idempotent: expected.idempotent });
    await using cluster = await createTestCluster({ dataNodes: 1 });
    const [lost, survivor] = [await cluster.addNode(), await cluster.addNode()];
    let runs = 0;
    survivor.functions.serve(Pay, async () => {
      runs++;
      await survivor.sleep(1_000);
    });
    void connect(lost, { functions: [Pay] }).start("POST /functions/pay", { headers });
    await cluster.advanceUntil(() => runs === 1);
    cluster.crash(lost);
    await cluster.advance(30_000);

    const { status } = await connect(survivor, { functions: [Pay] }).send("POST /functions/pay", {
      headers,
    });
    expect({ ...expected, status, runs }).toEqual(expected);
  },
);

test("requests that race with one key add one job", async () => {
  await using node = await createTestNode();
  const Orders = defineQueue("orders", { schema: z.string() });
  const { start, finish } = connect(node, { queues: [Orders] });
  const racing = [1, 2, 3].map(() =>
    start("POST /queues/orders/jobs", { json: { value: "nails" }, headers }),
  );
  const ids = new Set<string>();
  for (const each of racing) ids.add((await finish(each)).body.id);

  const orders = await node.open(Orders);
  expect(await orders.counts()).toMatchObject({ waiting: 1 });
  expect(await Promise.all([...ids].map((id) => orders.get(id)))).toMatchObject([
    { value: "nails" },
  ]);
});

test("the response says whether a job was added, and an id is a duplicate for an hour", async () => {
  await using node = await createTestNode();
  const Orders = defineQueue("orders", {
    schema: z.string(),
    retain: { jobs: 0 },
    duplicateWindowMs: 3_600_000,
  });
  const { send } = connect(node, { queues: [Orders] });
  const add = async (options: object, sentHeaders = {}) => {
    const json = { value: "nails", ...options };
    return (await send("POST /queues/orders/jobs", { json, headers: sentHeaders })).body;
  };
  expect(await add({ id: "a", unique: "ann" })).toEqual({ id: "a", isNew: true });
  expect(await add({ unique: "ann" }, headers)).toEqual({ id: "a", isNew: false });

  (await node.open(Orders)).work(() => {});
  await node.advance(3_590_000);
  expect(await add({ id: "a" })).toEqual({ id: "a", isNew: false });
  await node.advance(10_000);
  expect(await add({ id: "a" })).toEqual({ id: "a", isNew: true });
});

test("a repeated write does not undo a later write", { tags: "slow" }, async () => {
  await using node = await createTestNode();
  const { send } = connect(node, { maps: [Stock] });
  const put = () => send("PUT /maps/stock/entries/nail", { json: { count: 1 }, headers });
  await put();
  const stock = await node.open(Stock);
  await stock.set("nail", { count: 2 });

  expect((await put()).status).toBe(204);
  expect(await stock.get("nail")).toEqual({ count: 2 });
  expect((await send("PUT /maps/stock/entries/bolt", { json: { count: 1 }, headers })).status).toBe(
    422,
  );
});
