import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
} from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Stock = defineMap("stock", { schema: z.number().min(0) });
const Sessions = defineMap("sessions", { schema: z.object({ user: z.string() }) });
const Orders = defineMap("orders", { schema: z.enum(["paid", "shipped"]) });
const Banned = defineSet("banned", { schema: z.string() });
const Banner = defineCell("banner", { schema: z.string() });
const LastInvoice = defineCell("last-invoice", { schema: z.number() });
const Currency = defineOnce("currency", { schema: z.string() });
const Playlist = defineList("playlist", { schema: z.string() });
const Scores = definePriorityQueue("scores", { schema: z.object({ level: z.number() }) });

export const context = {
  prices: (node) => node.open(Prices),
  stock: (node) => node.open(Stock),
  sessions: (node) => node.open(Sessions),
  orders: (node) => node.open(Orders),
  banned: (node) => node.open(Banned),
  banner: (node) => node.open(Banner),
  lastInvoice: (node) => node.open(LastInvoice),
  currency: (node) => node.open(Currency),
  playlist: async (node) => {
    const playlist = await node.open(Playlist);
    await playlist.pushMany(["Intro", "Theme", "Finale"]);
    return playlist;
  },
  scores: (node) => node.open(Scores),
  sessionId: () => "4f9c2a",
  ip: () => "203.0.113.7",
} satisfies Context;
