import { defineQueue } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });

export const context = {
  mails: (node) => node.open(Mails),
  to: () => "ann@example.com",
} satisfies Context;
