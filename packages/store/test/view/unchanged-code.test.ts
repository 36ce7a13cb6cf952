import { type Codec, jsonCodec } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { defineView, type LogView } from "../../src/replay/view/index.ts";
import { inCluster } from "../cluster.ts";
import { viewer } from "./setup.ts";

const Order = z.object({ id: z.string(), note: z.string() });
const GiftOrder = Order.extend({ isGift: z.boolean().default(false) });
type AnyOrder = z.infer<typeof Order> & { readonly isGift?: boolean };

interface Release {
  readonly schema: typeof Order;
  readonly reduce: (value: unknown, order: AnyOrder) => NonNullable<unknown>;
}

/**
 * Folds ten orders with the first release, of which the first expires, and then starts each further release in turn.
 * Returns the number of entries that the last one has, or the code of its error. Each order also has the fields of `extra`.
 */
async function deploy(
  releases: readonly Release[],
  { note = "", codec, extra }: { note?: string; codec?: Codec; extra?: object } = {},
): Promise<number | string | undefined> {
  let outcome: number | string | undefined;
  await inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const node = await viewer(cluster);
    const logOf = (schema: typeof Order) =>
      defineEventLog("orders", { schema, codec, retain: { forMs: 4_000 } });
    const log = await node.open(logOf(Order.loose()));
    const append = (id: string) => log.append({ id, note, ...extra });
    for (const [index, { schema, reduce }] of releases.entries()) {
      const rules = { key: ({ id }: AnyOrder) => id, initial: (): unknown => null, reduce };
      await using view: LogView<unknown> = node.views.fold(
        defineView("latest", { from: logOf(schema), version: 1, ...rules }),
      );
      if (index === 0) {
        await append("expired");
        await cluster.sleep(6_000);
        for (let n = 0; n < 8; n++) await append(`order ${n}`);
      }
      await append("last");
      outcome = await view.catchUp().then(
        () => view.size,
        () => view.error?.code,
      );
    }
  });
  return outcome;
}

const plain: Release = { schema: Order, reduce: (_, order) => order };
const withGifts: Release = { ...plain, schema: GiftOrder };

test.for([
  ["a deploy that adds a field with a default", [plain, withGifts]],
  ["its rollback", [withGifts, plain]],
  ["checkpoints that have samples of both releases", [plain, withGifts, plain, withGifts]],
] as const)("a view of whole events goes on after %s", async ([, releases]) => {
  expect(await deploy(releases)).toBe(10);
});

test("a view goes on although only a few of its large events fit into the samples", async () => {
  const withoutNote: Release["reduce"] = (_, { note, ...order }) => order;
  const releases = [plain, withGifts].map(({ schema }) => ({ schema, reduce: withoutNote }));
  expect(await deploy(releases, { note: "x".repeat(20_000) })).toBe(10);
});

test("an event that is too large to store is checked as it is read", { tags: "slow" }, async () => {
  const lengths = (factor: number): Release => ({
    schema: Order,
    reduce: (_, { note }) => factor * note.length,
  });
  const note = "x".repeat(70_000);
  expect(await deploy([lengths(1), lengths(1)], { note })).toBe(10);
  expect(await deploy([lengths(1), lengths(2)], { note })).toBe("INVALID_CONFIG");
});

test("a sampled event is stored with the log's own codec, which may encrypt it", {
  tags: "slow",
}, async () => {
  const encoded: unknown[] = [];
  const encode = (value: unknown): Uint8Array => {
    encoded.push(value);
    return jsonCodec.encode(value);
  };
  const codec = { ...jsonCodec, id: "secret/1", encode };
  expect(await deploy([withGifts, plain], { codec })).toBe(10);
  expect(encoded).toContainEqual({ id: "last", note: "", isGift: false });
});

test("a release that gains a field and a counter for it is refused without a new version", {
  tags: "slow",
}, async () => {
  const before: Release = { schema: Order, reduce: () => ({ orders: 1 }) };
  const after: Release = {
    schema: GiftOrder,
    reduce: (_, { isGift }) => ({ orders: 1, gifts: isGift ? 1 : 0 }),
  };
  expect(await deploy([before, after])).toBe("INVALID_CONFIG");
});

const Sale = z.object({ lines: z.array(z.object({ cents: z.number() })) });
const Line = z.object({ cents: z.number(), discount: z.number().optional() });
const DiscountedSale = z.object({ lines: z.array(Line) });
type AnySale = z.infer<typeof DiscountedSale>;
type SaleReducer = (sale: AnySale) => NonNullable<unknown>;

const gross = ({ lines }: AnySale) => lines.reduce((sum, { cents }) => sum + cents, 0);
const discounts = ({ lines }: AnySale) =>
  lines.reduce((sum, line) => sum + (line.discount ?? 0), 0);
const net = (sale: AnySale) => gross(sale) - discounts(sale);

/** Deploys a schema that no longer strips the discounts which the log has always had. */
function deployDiscounts(before: SaleReducer, after: SaleReducer) {
  const release = (sale: typeof Sale, reduce: SaleReducer): Release => ({
    schema: Order.extend(sale.shape),
    reduce: (_, order) => reduce(order as AnyOrder & AnySale), // the schema has added the lines
  });
  const sale = { lines: [{ cents: 100, discount: 10 }] };
  return deploy([release(Sale, before), release(DiscountedSale, after)], { extra: sale });
}

test.for<[string, SaleReducer, SaleReducer]>([
  ["a total", gross, net],
  [
    "a total beside the whole event",
    (sale) => ({ sale, total: gross(sale) }),
    (sale) => ({ sale, total: net(sale) }),
  ],
  [
    "a counter that only some entries have",
    (sale) => ({ total: gross(sale) }),
    (sale) => ({ total: gross(sale), discount: discounts(sale) || undefined }),
  ],
])(
  "a release that uses a field which its schema used to strip is refused: %s",
  async ([, before, after]) => {
    expect(await deployDiscounts(before, after)).toBe("INVALID_CONFIG");
  },
);

test.for<[string, SaleReducer]>([
  ["a total beside the whole event", (sale) => ({ sale, total: gross(sale) })],
  ["the event as text", (sale) => JSON.stringify(sale)],
])("an unchanged view goes on when its schema stops stripping a field: %s", async ([, reduce]) => {
  expect(await deployDiscounts(reduce, reduce)).toBe(10);
});

test("a release may rely on a new field that the stored events lack, if its results are the same", {
  tags: "slow",
}, async () => {
  const before: Release = { schema: Order, reduce: () => "false" };
  const after: Release = {
    schema: GiftOrder,
    reduce: (_, { isGift }) => (isGift as boolean).toString(),
  };
  expect(await deploy([before, after])).toBe(10);
});

test.for([
  ["the last digit", 0.1 + 0.2, 0.3, 10],
  ["the ninth digit", 0.3, 0.3 + 1e-9, "INVALID_CONFIG"],
] as const)(
  "only rounding is no change: results that differ in %s",
  { tags: "slow" },
  async ([, before, after, outcome]) => {
    const releases = [before, after].map((score) => ({ schema: Order, reduce: () => ({ score }) }));
    expect(await deploy(releases)).toBe(outcome);
  },
);
