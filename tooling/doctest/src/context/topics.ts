import { definePresence, defineTopic } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Chat = defineTopic("chat", { schema: z.object({ text: z.string() }) });
const Online = definePresence("online", { schema: z.object({ typing: z.boolean() }) });

export const context = { Chat: () => Chat, Online: () => Online } satisfies Context;
