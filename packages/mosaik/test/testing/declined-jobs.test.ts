import { expect, test } from "vitest";
import { z } from "zod";
import { defineQueue, defineSignal } from "../../src/index.ts";
import { createTestNode } from "../../src/testing.ts";

const dayMs = 86_400_000;
const Parcels = defineQueue("parcels", { schema: z.null() });
const Paid = defineSignal("paid", { schema: z.string() });

test("after seven days a declined job is a dead letter with its steps in effect, and a retry continues it", async () => {
  await using node = await createTestNode();
  const orders = await node.open(defineQueue("orders", { schema: z.string() }));
  const parcels = await node.open(Parcels);
  const unreadable = await node.open(defineQueue("orders", { schema: z.number() }));
  const effects: string[] = [];
  const deploy = () =>
    orders.work(async (_, run) => {
      await run.step("reserve", () => void effects.push("reserve"), {
        compensate: () => void effects.push("release"),
      });
      await run.startChild("parcel", Parcels, null);
      const payment = await run.waitForSignal(Paid, { timeoutMs: dayMs });
      return payment.timedOut ? "unpaid" : "shipped";
    });
  const good = deploy();
  await orders.add("lamp", { id: "7" });
  await node.advance(1_000);
  await good.close();
  unreadable.work(() => {});
  await orders.signal("7", Paid, "payment");
  await node.advance(4 * dayMs);
  unreadable.work(() => {}); // a further decline does not restart the time
  await node.advance(3 * dayMs - 60_000);
  expect(await orders.get("7")).toMatchObject({ state: "declined" });

  await node.advance(120_000);
  expect(await orders.get("7")).toMatchObject({
    state: "failed",
    error: expect.stringMatching(/for 7 days.*expected number/s),
  });
  expect(await parcels.counts()).toMatchObject({ waiting: 1 });
  deploy();
  await orders.retry("7");
  expect(await orders.waitFor("7")).toBe("shipped");
  expect(effects).toEqual(["reserve"]);
});
