import type { Context } from "../context.ts";
import { context as streams } from "./streams.ts";

export const context = {
  ship: streams.ship,
} satisfies Context;
