import { defineEventLog } from "mosaik";
import type { Context } from "../context.ts";
import { context as streams } from "./streams.page.ts";

const QuoteLog = defineEventLog("quotes", { schema: streams.Quote() });

export const context = {
  Quote: streams.Quote,
  Quotes: streams.Quotes,
  QuoteLog: async (node) => {
    const history = await node.open(QuoteLog);
    await history.append({ symbol: "EURUSD", price: 1.1 });
    return QuoteLog;
  },
} satisfies Context;
