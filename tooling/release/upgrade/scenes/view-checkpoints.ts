// Nodes of both releases share the checkpoint of a view. Once the retention has removed the events, nothing else has their results.
import { deepStrictEqual, fail, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { defineEventLog, defineView, type LogView } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Actor, Cast, Stage } from "../stage.ts";

const Sales = defineEventLog("sales", { schema: z.int(), retain: { forMs: 5_000 } });

interface Takings {
  readonly total: number;
  /** It gives a checkpoint several chunks. */
  readonly padding: string;
}

const shops = 100;
const salesPerStep = 250;

const rules = {
  from: Sales,
  key: (sale: number): string => `shop ${sale % shops}`,
  initial: (shop: string): Takings => ({ total: 0, padding: shop.repeat(500) }),
  reduce: (takings: Takings, sale: number): Takings => ({
    ...takings,
    total: takings.total + sale,
  }),
};
const Revenue = defineView("revenue", { ...rules, version: 1 });

export function title({ one, other }: Cast): string {
  return `a view of ${other.name} continues from a checkpoint of ${one.name} and replaces it, on a data node of ${one.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const dataNode = await stage.start(one, { dir: join(stage.folder, "data"), founders: 1 });
  const [first, second] = [await stage.start(one), await stage.start(other)];

  /** One node folds new events alone. The other starts when they are gone, and is refused until the first has saved them. */
  async function handOver(saver: Actor, loader: Actor): Promise<void> {
    await loader.run(closeView);
    const sales = await dataNode.run(appendSales);
    await saver.run(expectRevenue, sales);
    await dataNode.run(untilExpired);
    await stage.eventually(async () => strictEqual(await loader.run(foldView), "ready"));
    await loader.run(expectRevenue, sales);
    await loader.run(expectMigration, sales);
  }

  strictEqual(await first.run(foldView), "ready");
  await handOver(first, second);
  await handOver(second, first);

  // Both fold side by side, and each starts again while the log still has the latest events.
  for (const restarted of [first, second]) {
    const sales = await dataNode.run(appendSales);
    for (const actor of [first, second]) await actor.run(expectRevenue, sales);
    await stage.eventually(async () => strictEqual(await restarted.run(foldView), "ready"));
    await restarted.run(expectRevenue, sales);
  }
}

let appended = 0;
let revenue: LogView<Takings> | undefined;

/** Appends the next numbers, and returns how many the log has had. */
export async function appendSales({ node }: ProgramContext): Promise<number> {
  const log = await node.open(Sales);
  await log.appendMany(Array.from({ length: salesPerStep }, () => ({ value: appended++ })));
  return appended;
}

/** Returns once the retention has removed every event. */
export async function untilExpired({ node, signal }: ProgramContext): Promise<void> {
  const log = await node.open(Sales);
  while ((await log.status()).firstOffset < appended) {
    ok(!signal.aborted, "the retention has not removed the events");
    await sleep(100);
  }
}

/** Folds the view anew. Returns "ready", or the error with which the view has stopped. */
export async function foldView({ node, signal }: ProgramContext): Promise<string> {
  await closeView();
  revenue = node.views.fold(Revenue);
  return revenue.when.ready({ signal }).then(() => "ready", String);
}

export async function closeView(): Promise<void> {
  await revenue?.close();
}

export async function expectRevenue(context: ProgramContext, sales: number): Promise<void> {
  await expectFold(context, revenue ?? fail("the view is not folded"), sales, ({ total }) => total);
}

/** A second version converts the checkpoint that the other release has saved. */
export async function expectMigration(context: ProgramContext, sales: number): Promise<void> {
  const InCents = defineView("revenue", {
    ...rules,
    version: 2,
    initial: () => 0,
    reduce: (cents, sale) => cents + 100 * sale,
    previous: Revenue,
    migrate: ({ total }) => 100 * total,
  });
  await using view = context.node.views.fold(InCents);
  await expectFold(context, view, sales, (cents) => cents / 100);
}

/** A view must have the totals of so many sales, and its node must have no problem with it. */
async function expectFold<Value>(
  { node, signal }: ProgramContext,
  view: LogView<Value>,
  sales: number,
  totalOf: (value: Value) => number,
): Promise<void> {
  await view.when.reaches(sales - 1, { signal });
  const expected = new Map<string, number>();
  for (let sale = 0; sale < sales; sale++)
    expected.set(rules.key(sale), (expected.get(rules.key(sale)) ?? 0) + sale);
  const totals = Array.from(view.entries(), ([shop, value]) => [shop, totalOf(value)] as const);
  deepStrictEqual(new Map(totals), expected);
  strictEqual(view.missed, 0);
  const problems = node.status.value.problems.filter(({ name }) => name.startsWith("view."));
  deepStrictEqual(problems, []);
}
