import { expect, test } from "vitest";
import { z } from "zod";
import { defineQueue, defineSignal, failureNoticeSchema } from "../../src/index.ts";
import { createTestNode, type TestNode } from "../../src/testing.ts";

const dayMs = 86_400_000;
const Parcels = defineQueue("parcels", { schema: z.null() });
const Paid = defineSignal("paid", { schema: z.string() });

test("after seven days a declined job is a dead letter with its steps in effect, and a retry continues it", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const orders = await node.open(defineQueue("orders", { schema: z.string() }));
  const parcels = await node.open(Parcels);
  const unreadable = await node.open(defineQueue("orders", { schema: z.number() }));
  const effects: string[] = [];
  const deploy = () =>
    orders.work(
      async (_, run) => {
        await run.step("reserve", () => void effects.push("reserve"), {
          compensate: () => void effects.push("release"),
        });
        await run.startChild("parcel", Parcels, null);
        const payment = await run.waitForSignal(Paid, { timeoutMs: dayMs });
        return payment.timedOut ? "unpaid" : "shipped";
      },
      { steps: ["reserve", "parcel", "paid"] },
    );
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

/** Leaves the order "7" declined, after it has charged a card and started a child. */
async function declineOrder(node: TestNode) {
  const orders = await node.open(defineQueue("orders", { schema: z.string() }));
  const effects: string[] = [];
  const deploy = () =>
    orders.work(
      async (item, run) => {
        await run.step("charge", () => void effects.push(`charge ${item}`), {
          compensate: () => void effects.push(`refund ${item}`),
        });
        await run.startChild("parcel", Parcels, null);
        await run.sleep("pack", 60_000);
        effects.push(`ship ${item}`);
      },
      { steps: ["charge", "parcel", "pack"] },
    );
  const good = deploy();
  await orders.add("lamp", { id: "7" });
  await node.advance(1_000);
  await good.close();
  (await node.open(defineQueue("orders", { schema: z.number() }))).work(() => {});
  await node.advance(120_000);
  return { orders, effects, deploy };
}

test("a job that no worker could read for a week has a failure notice", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const { orders } = await declineOrder(node);
  const Failures = defineQueue("failures", { schema: failureNoticeSchema });
  await orders.sendFailuresTo(Failures);
  await node.advance(7 * dayMs);
  expect(await (await node.open(Failures)).counts()).toMatchObject({ waiting: 1 });
});

test("a dead letter whose steps are in effect keeps its successor waiting until it has been retried", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const { orders, effects, deploy } = await declineOrder(node);
  await orders.add("desk", { id: "7", replace: true });
  await node.advance(7 * dayMs);
  expect(await orders.get("7")).toMatchObject({ state: "failed", value: "lamp" });
  deploy();
  await orders.retry("7");
  await node.advance(120_000);
  expect(effects).toEqual(["charge lamp", "ship lamp", "charge desk", "ship desk"]);
});

test("a dead letter whose steps are in effect is restarted only after they were undone", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const { orders, effects, deploy } = await declineOrder(node);
  await node.advance(7 * dayMs);
  const refusal = { code: "REJECTED", data: { reason: "compensating" } };
  await expect(orders.restart("7")).rejects.toMatchObject(refusal);
  await expect(orders.add("desk", { id: "7", replace: true })).rejects.toMatchObject(refusal);
  await orders.retry("7");
  await orders.cancel("7");
  deploy();
  await node.advance(1_000);
  await orders.restart("7");
  await orders.waitFor("7");
  expect(effects).toEqual(["charge lamp", "refund lamp", "charge lamp", "ship lamp"]);
});

test("removing a dead letter whose children have gone on cancels them", async () => {
  await using node = await createTestNode();
  const { orders } = await declineOrder(node);
  await node.advance(7 * dayMs);
  await orders.remove("7");
  expect(await (await node.open(Parcels)).counts()).toMatchObject({ waiting: 0, cancelled: 1 });
});
