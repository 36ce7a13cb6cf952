import { expect, type TestContext } from "vitest";
import { type Api, Traffic } from "../backend/traffic.ts";

/** Enough to have a request under way at most times, beside a whole cluster on two processors. */
const clients = 4;

/** Places orders before, during and after an action. No request may fail, and every order must be shipped. */
export async function underLoad(
  { annotate }: TestContext,
  apis: readonly Api[],
  action: (traffic: Traffic) => Promise<unknown>,
): Promise<void> {
  const traffic = new Traffic(apis, clients);
  try {
    await traffic.expectServing();
    traffic.phase = "action";
    await action(traffic);
    await traffic.expectServing();
  } finally {
    await traffic.stop();
    await annotate(traffic.summary);
  }
  expect(traffic.failures).toEqual([]);
  await traffic.expectShipped();
}

/** Like {@link underLoad} for an action that stops all data nodes. Until the API is back, requests may fail. */
export function throughOutage(
  context: TestContext,
  apis: readonly Api[],
  action: () => Promise<unknown>,
): Promise<void> {
  return underLoad(context, apis, async (traffic) => {
    const began = performance.now();
    await action();
    const before = traffic.accepted.length;
    await expect.poll(() => traffic.accepted.length).toBeGreaterThan(before + 100);
    const failed = traffic.failures.splice(0);
    const seconds = Math.round((performance.now() - began) / 1_000);
    await context.annotate(`back within ${seconds} s, after ${failed.length} failed requests`);
  });
}
