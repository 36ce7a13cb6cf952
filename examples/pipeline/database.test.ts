/** @module-tag slow */
import { createTestCluster } from "mosaik/testing";
import { DatabaseError, Pool } from "pg";
import { expect, test, vi } from "vitest";
import { book } from "./database.ts";
import { startConverter, startLedger, startSource } from "./stages.ts";

test("a ledger that gets no connection leaves its entries to the other ledgers", async () => {
  await using cluster = await createTestCluster({ seed: 1, latencyMs: [1, 3] });
  const pool = new Pool();
  const refusal = Object.assign(new DatabaseError("too many clients", 0, "error"), {
    code: "53300",
  });
  const query = vi.spyOn(pool, "query").mockRejectedValue(refusal);
  const reject = () => expect.unreachable();
  startLedger(await cluster.addNode(), { book: (entries) => book(pool, entries), reject });
  await cluster.addNode({ setup: startConverter });
  const payments = startSource(await cluster.addNode());
  const ids = Array.from({ length: 60 }, (_, id) => id);
  await payments.sendMany(
    ids.map((id) => ({ id, version: 1, account: `account-${id % 6}`, dollarCents: 100 })),
    { until: "queued" },
  );
  await cluster.advanceUntil(() => query.mock.calls.length > 0);

  const booked = new Set<number>();
  startLedger(await cluster.addNode(), {
    async book(entries) {
      for (const { id } of entries) booked.add(id);
    },
    reject,
  });
  for (let second = 0; second < 10; second++) await cluster.advance(1_000);
  expect(booked).toEqual(new Set(ids));
});
