import { defineMap } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Codes = defineMap("login-codes", { schema: z.string() });

export const context = {
  codes: (node) => node.open(Codes),
  db: () => ({
    loadProduct: async (_id: string) => ({ name: "Nail", cents: 3 }),
    updatePrice: async (_id: string, _cents: number) => {},
  }),
} satisfies Context;
