import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStream, defineView, type Node } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Sales = defineStream("sales", { schema: z.object({ city: z.string(), amount: z.number() }) });
const Revenue = defineView("revenue", {
  from: Sales,
  key: (sale) => sale.city,
  initial: () => 0,
  reduce: (total, sale) => total + sale.amount,
});

/** Sends one sale. Returns the position after it. */
async function sendSale(node: Node) {
  const producer = node.streams.produce(Sales, { recent: {} });
  await producer.send({ city: "Bonn", amount: 30 });
  return new Map([[node.peer, producer.position]]);
}

export const context = {
  Sales: () => Sales,
  Revenue: () => Revenue,
  dir: () => {
    const dir = mkdtempSync(join(tmpdir(), "mosaik-example-"));
    process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
    return dir;
  },
  revenue: async (node) => {
    const position = await sendSale(node);
    const view = node.views.fold(Revenue);
    await view.when.reaches(position);
    return view;
  },
} satisfies Context;
