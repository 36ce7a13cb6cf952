import { defineView } from "mosaik";
import type { Context } from "../context.ts";
import { context as eventLogs } from "./event-logs.page.ts";
import { context as streams } from "./streams.page.ts";

const RevenueV1 = defineView("revenue", {
  from: eventLogs.Sales(),
  version: 1,
  key: (sale) => sale.city,
  initial: () => 0,
  reduce: (total, sale) => total + sale.amount,
});

export const context = {
  Quote: streams.Quote,
  Quotes: streams.Quotes,
  RevenueV1: () => RevenueV1,
  Sales: eventLogs.Sales,
  sales: eventLogs.sales,
} satisfies Context;
