// Save as lib/definitions.ts
import { defineMap, defineQueue } from "mosaik";
import { z } from "zod";

export const Users = defineMap("users", {
  key: z.string().max(64),
  schema: z.object({ email: z.email() }),
});
export const Mails = defineQueue("mails", { schema: z.object({ to: z.email() }) });
