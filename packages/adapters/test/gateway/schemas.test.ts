import { type } from "arktype";
import { defineFunction, defineQueue, jsonCodec } from "mosaik";
import { createTestNode, type TestNode } from "mosaik/testing";
import * as v from "valibot";
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { connect } from "./client.ts";
import { eventLogs, functions, maps, queues, streams } from "./shop.ts";

let node: TestNode;
beforeAll(async () => {
  node = await createTestNode();
});
afterAll(() => node.close());

const libraries = {
  zod: z.object({
    at: z.date(),
    ids: z.array(z.bigint()),
    file: z.instanceof(Uint8Array),
    note: z.string(),
  }),
  valibot: v.object({
    at: v.date(),
    ids: v.array(v.bigint()),
    file: v.instance(Uint8Array),
    note: v.string(),
  }),
  arktype: type({ at: "Date", ids: "bigint[]", file: type.instanceOf(Uint8Array), note: "string" }),
};

test.each(Object.entries(libraries))(
  "dates, bigints and bytes of %s travel as plain JSON",
  async (name, schema) => {
    const Echo = defineFunction<unknown, unknown>(name, { input: schema, output: schema });
    let received: unknown;
    node.functions.serve(Echo, (input) => {
      received = input;
      return input;
    });
    const { send, gateway } = connect(node, { functions: [Echo] });
    const at = "2030-01-31T12:00:00.000Z";
    const json = { at, ids: ["9007199254740993"], file: "aGk=", note: at };

    expect((await send(`POST /functions/${name}`, { json })).body).toEqual(json);
    expect(received).toEqual({
      at: new Date(at),
      ids: [9007199254740993n],
      file: new Uint8Array([104, 105]),
      note: at,
    });
    for (const [field, wrong] of Object.entries({
      "ids.0": { ids: [1] },
      note: { note: 1 },
      file: { file: "a" },
    })) {
      const { body } = await send(`POST /functions/${name}`, { json: { ...json, ...wrong } });
      expect(body.errors).toMatchObject([{ field }]);
    }
    const { schemas } = JSON.parse(gateway.openApi).components;
    expect(schemas[`functions.${name}.input`].properties.at).toMatchObject({
      type: "string",
      format: "date-time",
    });
    expect(schemas[`functions.${name}.output`].additionalProperties).toBeUndefined();
  },
);

test("dates are found in unions and recursive schemas, and sets and maps are arrays", async () => {
  const Tree: z.ZodType = z.object({
    leaf: z.discriminatedUnion("kind", [
      z.object({ kind: z.literal("text"), value: z.string() }),
      z.object({ kind: z.literal("date"), value: z.date().nullable() }),
    ]),
    children: z.array(z.lazy(() => Tree)),
  });
  const input = z.object({ tree: Tree, days: z.set(z.int()), ends: z.map(z.int(), z.string()) });
  const Take = defineFunction("take", { input });
  let received: unknown;
  node.functions.serve(Take, (given) => {
    received = given;
  });
  const at = "2030-01-31T12:00:00Z";
  const tree = (value: unknown) => ({
    leaf: { kind: "text", value: at },
    children: [{ leaf: { kind: "date", value }, children: [] }],
  });

  const json = { tree: tree(at), days: [1], ends: [[1, at]] };
  const { body } = await connect(node, { functions: [Take] }).send("POST /functions/take", {
    json,
  });
  expect(body).toBeNull();
  const date = new Date(at);
  expect(received).toEqual({ tree: tree(date), days: new Set([1]), ends: new Map([[1, at]]) });
});

test("a schema that cannot be described still validates, and is reported", async () => {
  const warnings: string[] = [];
  const quiet = () => {};
  const log = {
    debug: quiet,
    info: quiet,
    error: quiet,
    warn: (text: string) => void warnings.push(text),
    child: () => log,
  };
  await using own = await createTestNode({ log });
  const validate = (value: unknown) =>
    value === 1 ? { value } : { issues: [{ message: "expected 1" }] };
  const One = defineFunction("one", {
    input: { "~standard": { version: 1, vendor: "own", validate } },
  });
  const { send } = connect(own, { functions: [One] });

  expect(warnings).toContainEqual(expect.stringContaining("cannot be described"));
  expect((await send("POST /functions/one", { json: 2 })).body.detail).toBe("body: expected 1");
});

test("the OpenAPI document has every operation, and all its references resolve", async () => {
  const { body: document } = await connect(node, {
    functions,
    queues,
    maps,
    eventLogs,
    streams,
  }).send("GET /openapi.json");
  const operations = Object.entries<object>(document.paths).map(
    ([path, each]) => `${Object.keys(each)} ${path}`,
  );
  expect(operations).toEqual([
    "post /functions/orders.quote",
    "post /functions/count",
    "post /functions/sum",
    "post /queues/mails/jobs",
    "get /queues/mails/jobs/{id}",
    "get /queues/mails/jobs/{id}/result",
    "post /queues/mails/jobs/{id}/cancel",
    "get /maps/stock/entries",
    "get,put,delete /maps/stock/entries/{key}",
    "get /maps/shelves/entries",
    "get,put,delete /maps/shelves/entries/{key}",
    "post,get /logs/sales/events",
    "get /logs/sales",
    "get /streams/prices",
  ]);
  for (const [, path = ""] of JSON.stringify(document).matchAll(/"\$ref":"#\/([^"]*)"/g)) {
    expect(document).toHaveProperty(path.split("/"));
  }
});

test("a job needs no value, and its codec decides whether it may have the key constructor", async () => {
  const { send } = connect(node, {
    queues: [
      defineQueue("sweeps", { schema: z.void() }),
      defineQueue("hooks", { schema: z.unknown(), codec: jsonCodec }),
      defineQueue("others", { schema: z.unknown() }),
    ],
  });
  await send("POST /queues/sweeps/jobs", { json: { id: "a" } });
  expect((await send("GET /queues/sweeps/jobs/a")).body).toMatchObject({ value: null });
  const json = { id: "a", value: { constructor: "Example Works" } };
  await send("POST /queues/hooks/jobs", { json });
  expect((await send("GET /queues/hooks/jobs/a")).body.value).toEqual(json.value);
  expect((await send("POST /queues/others/jobs", { json })).status).toBe(400);
});
