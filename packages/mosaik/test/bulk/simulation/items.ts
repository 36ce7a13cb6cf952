import type { Dice } from "@mosaik/simulator";
import { z } from "zod";
import type { Shape } from "./plan.ts";

/** What all transfers carry. The items of one source are numbered from 0. */
export interface Item {
  readonly source: string;
  readonly number: number;
  readonly text: string;
}

/** A text follows from the number of its item, so bytes that were freed too early, or belong to another item, are refused. */
export const itemSchema: z.ZodType<Item> = z
  .object({ source: z.string(), number: z.number(), text: z.string() })
  .refine(({ number, text }) => text === textOf(number, text.length), "the text is damaged");

/** An item with a text of a certain length. */
export function itemOf(source: string, number: number, bytes: number): Item {
  return { source, number, text: textOf(number, bytes) };
}

/** Items with about `bytes` in all, numbered from `first` on. */
export function drawItems(
  dice: Dice,
  source: string,
  shape: Shape,
  bytes: number,
  first = 0,
): Item[] {
  const items: Item[] = [];
  for (let left = bytes; left > 0; ) {
    const mixed = items.length % 4 === 0 ? dice.between(270_000, 400_000) : 100;
    const size = { small: 2_000, medium: 30_000, mixed }[shape];
    items.push(itemOf(source, first + items.length, size));
    left -= size;
  }
  return items;
}

/** A key that sorts as its number does. */
export function keyOf(number: number): string {
  return `${number}`.padStart(6, "0");
}

function textOf(number: number, length: number): string {
  return "".padEnd(length, `${number} `.repeat(20));
}
