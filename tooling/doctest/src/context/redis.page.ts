import type { Context } from "../context.ts";

export const context = {
  ip: () => "203.0.113.7",
} satisfies Context;
