import { defineQueue } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";
import { context as jobs } from "./jobs.ts";

export const context = {
  ...jobs,
  Thumbnails: () => defineQueue("thumbnails", { schema: z.string(), result: z.string() }),
  albums: (node) => node.open(defineQueue("albums", { schema: z.array(z.string()) })),
  sendSms: jobs.sendMail,
} satisfies Context;
