import { defineEventLog } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Orders = defineEventLog("orders", {
  schema: z.object({ order: z.string(), type: z.enum(["created", "paid"]) }),
});

export const context = {
  orders: (node) => node.open(Orders),
} satisfies Context;
