import { defineMap, type Node } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

// The releases, as the guide defines them.
const Line = z.object({ sku: z.string(), count: z.int() });
const Basket = z.object({ lines: z.array(Line), delivery: z.enum(["post", "courier"]) });
const Baskets = defineMap("baskets", { schema: Basket });

const GiftLine = Line.extend({ isGift: z.boolean().default(false) });
const GiftBasket = Basket.extend({ lines: z.array(GiftLine) });

const Renamed = z.object({ lines: z.array(Line), shipping: Basket.shape.delivery });
const Former = Basket.transform(({ delivery, ...rest }) => ({ ...rest, shipping: delivery }));
const RenamedBaskets = defineMap("baskets", {
  schema: z.union([Renamed, Former]),
  convertedFields: ["delivery"],
});

/** Stores the basket of the guide's first example, which the later examples read. */
async function storeAnnsBasket(node: Node): Promise<void> {
  const baskets = await node.open(Baskets);
  await baskets.set("ann", { lines: [{ sku: "tea", count: 12 }], delivery: "post" });
}

export const context = {
  Basket: async (node) => {
    await storeAnnsBasket(node);
    return Basket;
  },
  Baskets: () => Baskets,
  Line: () => Line,
  RenamedBaskets: () => RenamedBaskets,
  baskets: (node) => node.open(Baskets),
  giftBaskets: (node) => node.open(defineMap("baskets", { schema: GiftBasket })),
  renamedBaskets: async (node) => {
    await storeAnnsBasket(node);
    return node.open(RenamedBaskets);
  },
} satisfies Context;
