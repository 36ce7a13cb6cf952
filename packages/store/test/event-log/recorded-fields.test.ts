import { cborCodec, type Schema } from "@mosaik/primitives";
import { defineStream, type RecordOptions, type StreamOptions } from "@mosaik/streams";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, type EventLogOptions } from "../../src/replay/event-log/index.ts";
import { inCluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";

const Old = z.object({ price: z.number() });
const New = Old.extend({ fee: z.number().optional() });
const keep = { unknownFields: "keep" } as const;

interface Setup {
  /** The recorder's definitions. Both have the schema `Old` by default. */
  readonly stream?: Omit<StreamOptions<unknown>, "schema"> & {
    readonly schema?: Schema | undefined;
  };
  readonly log?: Omit<EventLogOptions<unknown>, "schema"> & { readonly schema?: Schema };
  readonly options?: RecordOptions;
  /** The schema of the feed. Default: none. */
  readonly feedSchema?: Schema;
}

/** Records what a feed sends. Returns the stored values, and the problems of the recorder's node. */
async function record(items: readonly unknown[], { stream, log, options, feedSchema }: Setup = {}) {
  const stored: unknown[] = [];
  const problems: unknown[] = [];
  await inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const [node, feed] = [await viewer(cluster), await viewer(cluster)];
    const history = await node.open(defineEventLog<unknown>("history", { schema: Old, ...log }));
    const Trades = defineStream<unknown>("trades", {
      schema: Old,
      ...stream,
    } as StreamOptions<unknown>);
    const recorder = node.streams.record(Trades, history, options);
    const Fed = defineStream<unknown>("trades", feedSchema && { schema: feedSchema });
    await feed.streams.produce(Fed, { recent: {} }).sendMany(items);
    await cluster.sleep(500);
    const raw = await feed.open(defineEventLog("history", { ...log, schema: z.unknown() }));
    for await (const { value } of raw.read({ follow: false })) stored.push(value);
    problems.push(...node.status.value.problems);
    await recorder.close();
    expect(node.status.value.problems).toEqual([]);
  });
  return { stored, problems };
}

function dropped(text: string) {
  return [
    expect.objectContaining({
      name: "recorder.drops-fields",
      severity: "warning",
      message: expect.stringContaining(text),
    }),
  ];
}

describe.each<[string, Setup]>([
  ["both schemas strip", {}],
  ["the stream's schema strips", { log: { schema: New } }],
  ["the log's schema strips", { stream: { schema: New } }],
  ["the log's schema strips from packed items", { stream: { schema: New }, feedSchema: New }],
  ["the recorder strips from a feed with another packed form", { feedSchema: New }],
  ["a schema with a transform strips", { stream: { schema: Old.transform((trade) => trade) } }],
  ["the log of a stream without a schema strips", { stream: { schema: undefined } }],
  ["a log with another codec strips", { stream: { schema: New }, log: { codec: cborCodec } }],
])("a field that %s", (_, setup) => {
  const items = [{ price: 1 }, { price: 2, fee: 1 }, { price: 3, fee: 2 }];
  const stripped = [{ price: 1 }, { price: 2 }, { price: 3 }];

  test("is dropped with a problem by default", async () => {
    expect(await record(items, setup)).toEqual({ stored: stripped, problems: dropped('"fee"') });
  });

  test('is stored with "keep"', async () => {
    const outcome = await record(items, { ...setup, options: keep });
    expect(outcome).toEqual({ stored: items, problems: [] });
  });
});

test("packed items are stored as the codec encodes them", async () => {
  const schema = Old.extend({ at: z.date() });
  const items = [{ price: 1, at: new Date(1) }];
  const setup = { stream: { schema }, log: { schema }, feedSchema: schema, options: keep };
  expect(await record(items, setup)).toEqual({ stored: items, problems: [] });
});

test('"drop" leaves out what the schema omits, without a problem', async () => {
  const outcome = await record([{ price: 1, card: "4242" }], {
    options: { unknownFields: "drop" },
  });
  expect(outcome).toEqual({ stored: [{ price: 1 }], problems: [] });
});

test("a default of the log does not hide that the stream's schema has stripped the field", {
  tags: "slow",
}, async () => {
  const log = { schema: Old.extend({ fee: z.number().default(0) }) };
  const items = [{ price: 1, fee: 5 }];
  expect((await record(items, { log })).problems).toEqual(dropped('"fee"'));
  expect(await record(items, { log, options: keep })).toEqual({ stored: items, problems: [] });
});

test("an added field does not hide a stripped field of the same length", async () => {
  const added = { schema: Old.extend({ tax: z.number().default(0) }) };
  const read = (trade: object) => ({ ...trade, tax: 0 });
  const taxed = { schema: Old.extend({ tax: z.number() }) };
  for (const setup of [
    { log: added },
    { stream: added, log: taxed },
    { stream: { ...taxed, version: 2, previous: { 1: { read } } }, log: taxed },
  ])
    expect((await record([{ price: 1, fee: 5 }], setup)).problems).toEqual(dropped('"fee"'));
});

test("defaults, changed values and another order of fields are no problem", async () => {
  const schema = z.object({
    side: z.string().default("buy"),
    note: z.preprocess((note) => note ?? undefined, z.string().optional()),
    symbol: z.string().toUpperCase(),
    at: z.coerce.date(),
  });
  const items = [{ at: 0, symbol: "eur", note: null }];
  expect(await record(items, { stream: { schema }, log: { schema } })).toEqual({
    stored: [{ side: "buy", symbol: "EUR", at: new Date(0) }],
    problems: [],
  });
});

test("a conversion from an earlier version strips nothing, but the schema after it can", async () => {
  const read = ({ cost, ...others }: { cost: number }) => ({ price: cost, ...others });
  const stream = { version: 2, previous: { 1: { read } } };
  expect(await record([{ cost: 1 }], { stream })).toEqual({ stored: [{ price: 1 }], problems: [] });
  const { stored } = await record([{ cost: 1, fee: 2 }], { stream, options: keep });
  expect(stored).toEqual([{ price: 1, fee: 2 }]);
});

test("a field that the log lists as converted is neither reported nor kept", async () => {
  const Renamed = z.object({ cost: z.number() }).transform(({ cost }) => ({ price: cost }));
  const setup = { stream: { schema: z.union([Old, Renamed]) }, log: { convertedFields: ["cost"] } };
  const expected = { stored: [{ price: 1 }], problems: [] };
  expect(await record([{ cost: 1 }], setup)).toEqual(expected);
  expect(await record([{ cost: 1 }], { ...setup, options: keep })).toEqual(expected);
});

test('"keep" stores the output of the schemas, with the stripped fields at any depth', async () => {
  const schema = z.object({
    side: z.string().default("buy"),
    symbol: z.string().toUpperCase(),
    fills: z.array(Old),
    best: z.map(z.string(), Old),
  });
  const nested = {
    fills: [{ price: 1 }, { price: 2, fee: 3n }],
    best: new Map([["bid", { price: 1, at: new Date(5) }]]),
  };
  const setup = { stream: { schema }, log: { schema }, options: keep };
  expect(await record([{ symbol: "eur", ...nested }], setup)).toEqual({
    stored: [{ side: "buy", symbol: "EUR", ...nested }],
    problems: [],
  });
});

test.each<[string, Setup, unknown]>([
  ["the log's schema is strict", { log: { schema: Old.strict() } }, 1],
  ["the log's schema has another type for it", { log: { schema: New } }, "0.10"],
  ["the event would be too large", {}, "x".repeat(600_000)],
])('"keep" stores an item without its field, and says so, if %s', async (_, setup, fee) => {
  expect(await record([{ price: 1, fee }], { ...setup, options: keep })).toEqual({
    stored: [{ price: 1 }],
    problems: dropped('"fee". They cannot be kept'),
  });
});

test('"keep" gives no field to the wrong item of a list that the schema sorts', async () => {
  const schema = z.array(Old).transform((fills) => fills.toSorted((a, b) => a.price - b.price));
  const setup = { stream: { schema }, log: { schema }, options: keep };
  expect(await record([[{ price: 2, fee: 1 }, { price: 1 }]], setup)).toEqual({
    stored: [[{ price: 1 }, { price: 2 }]],
    problems: dropped('"[].fee". They cannot be kept'),
  });
});

test.each([
  ["no item that the log stores as it came", {}, 0],
  ["only the first item that loses a field", { fee: 1 }, 1],
])("a recorder decodes %s a second time", async (_, fields, again) => {
  let decoded = 0;
  const read = (item: unknown) => {
    decoded++;
    return item;
  };
  const items = [1, 2, 3].map((price) => ({ price, ...fields }));
  await record(items, { stream: { version: 2, previous: { 1: { read } } } });
  expect(decoded).toBe(items.length + again);
});

test("the problem has only a few names, which are short and printable", async () => {
  const item = { price: 1, ["x".repeat(1_000)]: 1, "a\n\u001b[2J": 1, b: 1, c: 1, d: 1 };
  const { problems } = await record([item]);
  expect(problems).toEqual(dropped(`: "${"x".repeat(31)}…", "a??[2J", "b" and 2 more. `));
});

test("the problem of a sensitive stream names no field", async () => {
  const { problems } = await record([{ price: 1, fee: 1 }], { stream: { sensitive: true } });
  expect(problems).toEqual(dropped("strips. Add them"));
  expect(JSON.stringify(problems)).not.toContain("fee");
});

test.each([{ unknownFields: "store" }, { public: "yes" }])("record() rejects %o", (options) =>
  expect(record([], { options: options as RecordOptions })).rejects.toThrow(TypeError),
);
