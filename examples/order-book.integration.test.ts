import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./order-book.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("an order trades with the best waiting one", async () => {
  const exchange = start();
  const [, invite = ""] = await exchange.said(/exchange\.mts sell 5 100 (.+)\n/);
  const order = async (...args: readonly string[]) => {
    const trader = start(...args, invite);
    expect(await trader.ended, trader.output()).toBe(0);
    return trader.output();
  };
  expect(await order("sell", "5", "100")).toBe("1 orders wait\n");
  expect(await order("buy", "3", "101")).toBe("traded 3 at 100\n1 orders wait\n");
});
