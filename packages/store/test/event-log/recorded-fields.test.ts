import { cborCodec, type Logger, type Schema, silentLogger } from "@mosaik/primitives";
import { defineStream, type RecordOptions, type StreamOptions } from "@mosaik/streams";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, type EventLogOptions } from "../../src/replay/event-log/index.ts";
import { inCluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";

const Old = z.object({ price: z.number() });
const New = Old.extend({ fee: z.number().optional() });
const keep = { unknownFields: "keep" } as const;
const drop = { unknownFields: "drop" } as const;

interface Setup {
  /** The recorder's definitions. Both have the schema `Old` by default. */
  readonly stream?: Omit<StreamOptions<unknown>, "schema"> & {
    readonly schema?: Schema | undefined;
  };
  readonly log?: Omit<EventLogOptions<unknown>, "schema"> & { readonly schema?: Schema };
  /** Default: `keep`. */
  readonly options?: RecordOptions;
  /** The schema of the feed. Default: none. */
  readonly feedSchema?: Schema;
}

/** Records what a feed sends. Returns the stored values, and the warnings of the recorder's node. */
async function record(
  items: readonly unknown[],
  { stream, log, options = keep, feedSchema }: Setup = {},
) {
  const stored: unknown[] = [];
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (...line) => void warnings.push(line),
    child: () => logger,
  };
  await inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const [node, feed] = [await viewer(cluster, { log: logger }), await viewer(cluster)];
    const history = await node.open(defineEventLog<unknown>("history", { schema: Old, ...log }));
    const Trades = defineStream<unknown>("trades", {
      schema: Old,
      ...stream,
    } as StreamOptions<unknown>);
    node.streams.record(Trades, history, options);
    const Fed = defineStream<unknown>("trades", feedSchema && { schema: feedSchema });
    await feed.streams.produce(Fed, { recent: {} }).sendMany(items);
    await cluster.sleep(500);
    const raw = await feed.open(defineEventLog("history", { ...log, schema: z.unknown() }));
    for await (const { value } of raw.read({ follow: false })) stored.push(value);
    expect(node.status.value.problems).toEqual([]);
  });
  return { stored, warnings };
}

function dropped(fields: string) {
  const facts = { stream: "trades", log: "history", fields };
  return [[expect.stringContaining("cannot keep some fields"), facts]];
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

  test('is left out with "drop"', async () => {
    const outcome = await record(items, { ...setup, options: drop });
    expect(outcome).toEqual({ stored: stripped, warnings: [] });
  });

  test('is stored with "keep"', async () => {
    const outcome = await record(items, setup);
    expect(outcome).toEqual({ stored: items, warnings: [] });
  });
});

test("packed items are stored as the codec encodes them", async () => {
  const schema = Old.extend({ at: z.date() });
  const items = [{ price: 1, at: new Date(1) }];
  const setup = { stream: { schema }, log: { schema }, feedSchema: schema };
  expect(await record(items, setup)).toEqual({ stored: items, warnings: [] });
});

test("a default of the log does not hide that the stream's schema has stripped the field", {
  tags: "slow",
}, async () => {
  const log = { schema: Old.extend({ fee: z.number().default(0) }) };
  const items = [{ price: 1, fee: 5 }];
  expect(await record(items, { log })).toEqual({ stored: items, warnings: [] });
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
    expect((await record([{ price: 1, fee: 5 }], setup)).stored).toEqual([
      { price: 1, fee: 5, tax: 0 },
    ]);
});

test("defaults, changed values and another order of fields cause no warning", async () => {
  const schema = z.object({
    side: z.string().default("buy"),
    note: z.preprocess((note) => note ?? undefined, z.string().optional()),
    symbol: z.string().toUpperCase(),
    at: z.coerce.date(),
  });
  const items = [{ at: 0, symbol: "eur", note: null }];
  expect(await record(items, { stream: { schema }, log: { schema } })).toEqual({
    stored: [{ side: "buy", symbol: "EUR", at: new Date(0) }],
    warnings: [],
  });
});

test("a conversion from an earlier version strips nothing, but the schema after it can", async () => {
  const read = ({ cost, ...others }: { cost: number }) => ({ price: cost, ...others });
  const stream = { version: 2, previous: { 1: { read } } };
  expect(await record([{ cost: 1 }], { stream })).toEqual({ stored: [{ price: 1 }], warnings: [] });
  const { stored } = await record([{ cost: 1, fee: 2 }], { stream });
  expect(stored).toEqual([{ price: 1, fee: 2 }]);
});

test("a field that the log lists as converted is neither reported nor kept", async () => {
  const Renamed = z.object({ cost: z.number() }).transform(({ cost }) => ({ price: cost }));
  const setup = { stream: { schema: z.union([Old, Renamed]) }, log: { convertedFields: ["cost"] } };
  const expected = { stored: [{ price: 1 }], warnings: [] };
  expect(await record([{ cost: 1 }], setup)).toEqual(expected);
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
  const setup = { stream: { schema }, log: { schema } };
  expect(await record([{ symbol: "eur", ...nested }], setup)).toEqual({
    stored: [{ side: "buy", symbol: "EUR", ...nested }],
    warnings: [],
  });
});

test.each<[string, Setup, unknown]>([
  ["the log's schema is strict", { log: { schema: Old.strict() } }, 1],
  ["the log's schema has another type for it", { log: { schema: New } }, "0.10"],
  ["the event would be too large", {}, "x".repeat(600_000)],
])('"keep" stores an item without its field, and says so, if %s', async (_, setup, fee) => {
  expect(await record([{ price: 1, fee }], setup)).toEqual({
    stored: [{ price: 1 }],
    warnings: dropped('"fee"'),
  });
});

test('"keep" gives no field to the wrong item of a list that the schema sorts', async () => {
  const schema = z.array(Old).transform((fills) => fills.toSorted((a, b) => a.price - b.price));
  const setup = { stream: { schema }, log: { schema } };
  expect(await record([[{ price: 2, fee: 1 }, { price: 1 }]], setup)).toEqual({
    stored: [[{ price: 1 }, { price: 2 }]],
    warnings: dropped('"[].fee"'),
  });
});

test.each([
  ["no item that the log stores as it came", keep, {}, 0],
  ["each item whose fields it keeps", keep, { fee: 1 }, 3],
  ["no item whose fields it drops", drop, { fee: 1 }, 0],
])("a recorder decodes %s a second time", async (_, options, fields, again) => {
  let decoded = 0;
  const read = (item: unknown) => {
    decoded++;
    return item;
  };
  const items = [1, 2, 3].map((price) => ({ price, ...fields }));
  await record(items, { stream: { version: 2, previous: { 1: { read } } }, options });
  expect(decoded).toBe(items.length + again);
});

test("there is one warning with only a few names, which are short and printable", async () => {
  const item = { price: 1, ["x".repeat(1_000)]: 1, "a\n\u001b[2J": 1, b: 1, c: 1, d: 1 };
  const { warnings } = await record([item, item], { log: { schema: Old.strict() } });
  expect(warnings).toEqual(dropped(`"${"x".repeat(31)}…", "a??[2J", "b" and 2 more`));
});

test("record() says what is wrong with its options", () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const node = await viewer(cluster);
    const log = await node.open(defineEventLog("history", { schema: Old }));
    const Trades = defineStream("trades", { schema: Old });
    const needs = 'record() needs the option unknownFields: "keep" or "drop"';
    // @ts-expect-error the options are required
    expect(() => node.streams.record(Trades, log)).toThrow(needs);
    // @ts-expect-error `unknownFields` is required
    expect(() => node.streams.record(Trades, log, { public: true })).toThrow(needs);
    // @ts-expect-error it has two values
    expect(() => node.streams.record(Trades, log, { unknownFields: "store" })).toThrow(
      `${needs}, not "store"`,
    );
    // @ts-expect-error `public` is a boolean
    expect(() => node.streams.record(Trades, log, { ...keep, public: "yes" })).toThrow(TypeError);
  }));
