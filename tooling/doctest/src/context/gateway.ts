import { createGateway } from "@mosaik/adapters/gateway";
import { defineQueue } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });
const token = "a-token-for-the-examples";

export const context = {
  Mails: () => Mails,
  token: () => token,
  gateway: (node) => createGateway(node, { token, queues: [Mails] }),
} satisfies Context;
