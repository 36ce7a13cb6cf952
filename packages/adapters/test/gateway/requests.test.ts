import { defineFunction, defineMap, defineQueue } from "mosaik";
import { createTestNode, type TestNode } from "mosaik/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { createGateway } from "../../src/gateway/index.ts";
import { connect, token } from "./client.ts";
import { functions, Mails, maps, Quote, queues, runShop, Stock, streams } from "./shop.ts";

let node: TestNode;
let shop: ReturnType<typeof connect>;
beforeAll(async () => {
  node = await createTestNode();
  await runShop(node);
  shop = connect(node, { functions, queues, maps, streams });
});
afterAll(() => node.close());

const quote = "POST /functions/orders.quote";
const order = { lines: [{ sku: "nail", count: 2 }] };

describe("a function", () => {
  test("takes its input as the body, and answers with its output", async () => {
    const deliverAt = "2030-01-31T13:00:00+01:00";
    expect(await shop.send(quote, { json: { ...order, deliverAt } })).toMatchObject({
      status: 200,
      body: { cents: 200, deliverAt: "2030-01-31T12:00:00.000Z" },
    });
    expect((await shop.send("POST /functions/sum", { json: [1, 2, 3] })).body).toBe(6);
  });

  test("refuses a number that JavaScript would change, and names its field", async () => {
    const Echo = defineFunction("echo-numbers", { input: z.any(), output: z.any() });
    node.functions.serve(Echo, (input) => input);
    const { send } = connect(node, { functions: [Echo] });
    const echo = (text: string) =>
      send("POST /functions/echo-numbers", { body: `{"ids":[1,${text}]}` });

    for (const text of ["9007199254740993", "-1152921504606846976", "1e999", "-1E+999"]) {
      expect((await echo(text)).body).toMatchObject({ status: 422, errors: [{ field: "ids.1" }] });
    }
    for (const text of [
      "9007199254740991",
      "100000000000000000000",
      "6.02e123",
      "0.12345678901234567890",
      '"9007199254740993"',
    ]) {
      expect((await echo(text)).body).toEqual({ ids: [1, JSON.parse(text)] });
    }
  });

  test("answers a declared error with 422 and its data", async () => {
    const json = { lines: [{ sku: "unicorn", count: 1 }] };
    expect(await shop.send(quote, { json })).toMatchObject({
      status: 422,
      body: { code: "DECLARED_ERROR", error: "SOLD_OUT", data: { sku: "unicorn" } },
    });
  });

  test("tells apart a failed handler, a missing handler and a slow handler", async () => {
    const Broken = defineFunction("broken");
    const Slow = defineFunction("slow");
    node.functions.serve(Broken, () => {
      throw new Error("the password is hunter2");
    });
    node.functions.serve(Slow, (_, { signal }) => node.sleep(60_000, signal));
    const { send } = connect(node, { functions: [Broken, Slow, defineFunction("missing")] });

    const broken = await send("POST /functions/broken");
    expect(broken.body).toMatchObject({ status: 502, code: "HANDLER_FAILED", retryable: false });
    expect(JSON.stringify(broken.body)).not.toContain("hunter2");
    const missing = await send("POST /functions/missing?timeoutMs=100");
    expect(missing.body).toMatchObject({ status: 503, code: "UNAVAILABLE", retryable: true });
    expect(missing.headers.get("retry-after")).toBe("1");
    const slow = await send("POST /functions/slow?timeoutMs=100");
    expect(slow.body).toMatchObject({ status: 504, code: "UNKNOWN_OUTCOME", retryable: false });
  });

  test("has a path for each version, whatever characters its name has", async () => {
    const versions = [1, 2].map((version) => defineFunction("a/b:*", { version, output: z.int() }));
    for (const each of versions) node.functions.serve(each, () => each.version);
    const { send } = connect(node, { functions: versions, basePath: "/mosaik" });
    expect((await send("POST /mosaik/functions/a%2Fb%3A*")).body).toBe(1);
    expect((await send("POST /mosaik/functions/a%2Fb%3A*/v2")).body).toBe(2);
  });
});

describe("a queue", () => {
  test("stores a job, and gives its state and its result", { tags: "slow" }, async () => {
    const added = await shop.send("POST /queues/mails/jobs", {
      json: { value: { to: "ann" }, key: "acme", delayMs: 5_000 },
    });
    expect(added.status).toBe(202);
    const job = `GET /queues/mails/jobs/${added.body.id}`;
    expect(await shop.send(`${job}/result?waitMs=100`)).toMatchObject({
      status: 202,
      body: { state: "delayed", key: "acme" },
    });
    expect(await shop.send(`${job}/result`)).toMatchObject({ status: 200, body: "sent to ann" });
    expect((await shop.send(job)).body).toMatchObject({ state: "completed", value: { to: "ann" } });
  });

  test("tells apart failed, cancelled and unknown jobs, and hides the error of a job", async () => {
    await shop.send("POST /queues/mails/jobs", { json: { value: { to: "nobody" }, id: "bad" } });
    expect((await shop.send("GET /queues/mails/jobs/bad/result")).status).toBe(424);
    expect(JSON.stringify((await shop.send("GET /queues/mails/jobs/bad")).body)).not.toContain(
      "hunter2",
    );
    expect((await shop.send("POST /queues/mails/jobs/bad/cancel")).body).toEqual({
      state: "failed",
    });

    await shop.send("POST /queues/mails/jobs", {
      json: { value: { to: "bob" }, id: "late", delayMs: 60_000 },
    });
    expect((await shop.send("POST /queues/mails/jobs/late/cancel")).body).toEqual({
      state: "cancelled",
    });
    expect((await shop.send("GET /queues/mails/jobs/late/result")).status).toBe(410);

    for (const line of ["GET %", "GET %/result", "POST %/cancel"]) {
      expect((await shop.send(line.replace("%", "/queues/mails/jobs/none"))).status).toBe(404);
    }
  });
});

describe("a map", () => {
  test("shares its entries with nodes, and lets them expire", async () => {
    const entry = "/maps/stock/entries/a%2Fb%20%25";
    expect((await shop.send(`PUT ${entry}?ttlMs=1000`, { json: { count: 3 } })).status).toBe(204);
    expect(await (await node.open(Stock)).get("a/b %")).toEqual({ count: 3 });
    expect((await shop.send(`GET ${entry}`)).body).toEqual({ count: 3 });
    await node.advance(2_000);
    expect((await shop.send(`GET ${entry}`)).status).toBe(404);
  });

  test("writes only if the conditions hold", async () => {
    const write = async (method: string, headers: Record<string, string>, count: number) =>
      (await shop.send(`${method} /maps/stock/entries/nail`, { json: { count }, headers })).status;
    expect(await write("PUT", { "if-none-match": "*" }, 1)).toBe(204);
    expect(await write("PUT", { "if-none-match": "*" }, 2)).toBe(412);
    const etag = (await shop.send("GET /maps/stock/entries/nail")).headers.get("etag") ?? "";
    expect(await write("PUT", { "if-match": etag }, 3)).toBe(204);
    expect(await write("DELETE", { "if-match": etag }, 0)).toBe(412);
    expect((await shop.send("GET /maps/stock/entries/nail")).body).toEqual({ count: 3 });
    expect(await write("DELETE", {}, 0)).toBe(204);
    expect((await shop.send("GET /maps/stock/entries/nail")).status).toBe(404);
  });

  test("asks servers not to compress a value, and knows its ETag if one has made it weak", async () => {
    const entry = "/maps/stock/entries/screw";
    const write = async (headers: Record<string, string>, count: number) =>
      (await shop.send(`PUT ${entry}`, { json: { count }, headers })).status;
    await write({}, 1);
    const { headers } = await shop.send(`GET ${entry}`);
    expect(headers.get("cache-control")).toBe("no-store, no-transform");
    const weak = `W/${headers.get("etag")}`;
    expect(await write({ "if-none-match": `"other", ${weak}` }, 2)).toBe(412);
    expect(await write({ "if-match": weak }, 3)).toBe(204);
    expect(await write({ "if-match": weak }, 4)).toBe(412);
    expect((await shop.send(`DELETE ${entry}`)).status).toBe(204);
  });

  test("does what a write says about the TTL, and refuses If-Match on an expiring entry if it says nothing", async () => {
    const Codes = defineMap("codes", { schema: z.string() });
    const codes = await node.open(Codes);
    const { send } = connect(node, { maps: [Codes] });
    const put = async (query: string, headers: Record<string, string> = { "if-match": "*" }) => {
      await codes.set("ann", "old", { ttlMs: 600_000 });
      const { status } = await send(`PUT /maps/codes/entries/ann${query}`, {
        json: "new",
        headers,
      });
      const minutes = Math.round(((await codes.ttl("ann")) ?? 0) / 60_000);
      return [status, await codes.get("ann"), minutes];
    };
    expect(await put("?keepTtl=true")).toEqual([204, "new", 10]);
    expect(await put("?keepTtl=true", {})).toEqual([204, "new", 10]);
    expect(await put("?keepTtl=false")).toEqual([204, "new", Infinity]);
    expect(await put("?ttlMs=120000")).toEqual([204, "new", 2]);
    expect(await put("", {})).toEqual([204, "new", Infinity]);
    expect(await put("", { "if-match": '"other"' })).toEqual([412, "old", 10]);
    for (const query of ["", "?keepTtl=yes", "?keepTtl=true&ttlMs=5"])
      expect(await put(query)).toEqual([400, "old", 10]);
    const { body } = await send("PUT /maps/codes/entries/ann", {
      json: "new",
      headers: { "if-match": "*" },
    });
    expect(JSON.stringify(body)).toMatch(/keepTtl=true.*ttlMs.*keepTtl=false/);

    const keyed = { "idempotency-key": "confirm-ann" };
    expect(await put("?keepTtl=true", keyed)).toEqual([204, "new", 10]);
    expect(await put("?keepTtl=false", keyed)).toEqual([422, "old", 10]);
  });

  test("keeps the fields of a newer release only in a conditional write", {
    tags: "slow",
  }, async () => {
    const Old = defineMap("crates", { schema: z.object({ count: z.int() }) });
    const schema = z.object({ count: z.int(), unit: z.string() });
    const crates = await node.open(defineMap("crates", { schema }));
    await crates.set("nail", { count: 1, unit: "kg" });
    const { send } = connect(node, { maps: [Old] });
    const put = (headers: Record<string, string>) =>
      send("PUT /maps/crates/entries/nail", { json: { count: 2 }, headers });
    const etag = (await send("GET /maps/crates/entries/nail")).headers.get("etag") ?? "";
    expect((await put({ "if-match": etag })).status).toBe(204);
    expect(await crates.get("nail")).toEqual({ count: 2, unit: "kg" });
    expect((await put({})).status).toBe(204);
    await expect(crates.get("nail")).rejects.toMatchObject({ code: "UNREADABLE_VALUE" });
  });

  test("takes tuple keys as JSON, and lists them in pages", async () => {
    const keys = [
      ["a", 1],
      ["a", 2],
      ["a", 10],
      ["b", 1],
    ];
    for (const key of keys)
      await shop.send(`PUT /maps/shelves/entries/${JSON.stringify(key)}`, { json: "full" });
    const list = 'GET /maps/shelves/entries?prefix=["a"]&limit=2';
    const first = (await shop.send(list)).body;
    expect(first.entries).toEqual(keys.slice(0, 2).map((key) => ({ key, value: "full" })));
    expect((await shop.send(`${list}&start=${JSON.stringify(first.next)}`)).body).toEqual({
      entries: [{ key: ["a", 10], value: "full" }],
    });
  });
});

describe("an invalid request gets 400 and names the field:", () => {
  const job = "POST /queues/mails/jobs";
  const value = { to: "ann" };
  test.each([
    ["body lines.0.count", quote, { json: { lines: [{ sku: "nail", count: "2" }] } }],
    ["body deliverAt", quote, { json: { ...order, deliverAt: "2030-02-30T00:00:00Z" } }],
    ["body ", quote, { body: "{" }],
    ["body ", quote, {}],
    ["body ", quote, { body: '{"lines":[],"__proto__":{}}' }],
    ["body ", quote, { body: "[".repeat(10_000) + "]".repeat(10_000) }],
    ["query timeoutMs", `${quote}?timeoutMs=soon`, { json: order }],
    ["header Idempotency-Key", quote, { json: order, headers: { "idempotency-key": "a b" } }],
    [
      "header Idempotency-Key",
      "POST /functions/count",
      { json: 1, headers: { "idempotency-key": "a" } },
    ],
    ["body 1", "POST /functions/sum", { json: [1, "2"] }],
    ["body value.to", job, { json: { value: {} } }],
    ["body value", job, { json: {} }],
    ["body delay", job, { json: { value, delay: 5 } }],
    ["body priority", job, { json: { value, priority: 0.5 } }],
    ["body id", job, { json: { value, id: ".." } }],
    ["query ttl", "PUT /maps/stock/entries/a?ttl=5", { json: { count: 1 } }],
    ["query limit", "GET /maps/stock/entries?limit=1&limit=2", {}],
    ["query prefix", "GET /maps/shelves/entries?prefix=1", {}],
    ["path key", "GET /maps/stock/entries/%FF", {}],
    ["path key.1", 'GET /maps/shelves/entries/["a","b"]', {}],
    ["path key", `GET /maps/stock/entries/${"k".repeat(5_000)}`, {}],
    ["query prefix", `GET /maps/stock/entries?prefix=${"k".repeat(5_000)}`, {}],
  ])("%s (%#)", async (place, line, sent) => {
    const { status, headers, body } = await shop.send(line, sent);
    expect({ status, ...body }).toMatchObject({ status: 400, errors: [{}] });
    expect(headers.get("content-type")).toBe("application/problem+json");
    expect(`${body.errors[0].in} ${body.errors[0].field}`).toBe(place);
  });
});

describe("the gateway", () => {
  test("needs one of its tokens for every path", async () => {
    const next = "fedcba9876543210";
    const { send } = connect(node, { maps, token: [token, next] });
    for (const line of ["GET /openapi.json", "GET /maps/stock/entries", "GET /maps/none/entries"]) {
      for (const authorization of ["", token, `Basic ${token}`, `Bearer ${token}0`, "Bearer é"]) {
        const { status, headers } = await send(line, { headers: { authorization } });
        expect([status, headers.has("www-authenticate")]).toEqual([401, true]);
      }
    }
    const headers = { authorization: `Bearer ${next}` };
    expect((await send("GET /openapi.json", { headers })).status).toBe(200);
  });

  test("reaches only what it was given", async () => {
    const { send } = connect(node, { queues });
    for (const line of [
      quote,
      "GET /maps/stock/entries",
      "GET /maps/gateway.idempotency/entries",
      "GET /",
    ]) {
      expect((await send(line)).body).toMatchObject({ status: 404, code: "NOT_FOUND" });
    }
    const { status, headers } = await send("DELETE /queues/mails/jobs");
    expect([status, headers.get("allow")]).toEqual([405, "POST"]);
  });

  test("refuses other media types", async () => {
    expect(
      (await shop.send(quote, { json: order, headers: { "content-type": "text/plain" } })).status,
    ).toBe(415);
  });

  test("stops reading a body at its limit, whatever length it declares", async () => {
    const { send } = connect(node, { functions, limits: { bodyBytes: 1_000 } });
    let chunks = 0;
    const endless = () =>
      new ReadableStream({
        pull(controller) {
          // The end keeps a gateway without a limit from filling the memory of the test.
          if (++chunks > 1_000) controller.close();
          else controller.enqueue(new Uint8Array(100));
        },
      });
    for (const headers of [{}, { "content-length": "2000" }, { "content-length": "2" }]) {
      expect((await send(quote, { body: endless(), headers })).body.code).toBe("TOO_LARGE");
    }
    expect(chunks).toBeLessThan(40);
  });

  test("answers 413 for a value that fits the body but not the collection", async () => {
    const json = { value: { to: "a".repeat(900_000) } };
    expect((await shop.send("POST /queues/mails/jobs", { json })).status).toBe(413);
  });

  test("refuses wrong options when it is created", () => {
    const create = (options: object) => () => createGateway(node, { token, ...options });
    expect(create({ queues, token: "short" })).toThrow("at least 16 characters");
    expect(create({ queues, token: undefined })).toThrow("token must be");
    expect(create({ queue: queues })).toThrow('did you mean "queues"');
    expect(create({})).toThrow("would expose nothing");
    expect(create({ maps: [Mails] })).toThrow("maps[0] must be a definition made by defineMap()");
    expect(create({ functions: [Quote, Quote] })).toThrow('"orders.quote" twice');
    expect(create({ queues: [defineQueue("..", { schema: z.string() })] })).toThrow(
      "cannot be part of a URL",
    );
    expect(create({ maps, idempotency: { name: "stock" } })).toThrow("cannot expose");
  });
});
