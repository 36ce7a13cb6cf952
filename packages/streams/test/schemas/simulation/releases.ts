import type { Dice } from "@mosaik/simulator";
import { defineStream, type StreamDefinition, type StreamFilter } from "@mosaik/streams";
import { z } from "zod";
import type { FilterName, Release } from "./plan.ts";

/** A quote of any release. `n` is its number among the items of its producer. */
export interface Quote {
  readonly n: number;
  readonly price: number;
  readonly symbol?: string | undefined;
  readonly ticker?: string | undefined;
  readonly venue?: string | undefined;
}

const first = z.object({ n: z.number(), symbol: z.string(), price: z.number() });
const venue = z.string().default("main");
const schemas = {
  first,
  optional: first.extend({ venue: z.string().optional() }),
  defaulted: first.extend({ venue }),
  renamed: z.object({ n: z.number(), ticker: z.string(), price: z.number(), venue }),
};

/** Defines a stream as a release does. Version 2 renames `symbol` to `ticker`, and has its prices in cents. */
export function defineQuotes(name: string, release: Release): StreamDefinition<Quote> {
  const schema = schemas[release] as z.ZodType<Quote, Quote>; // `quoteOf` has the fields of each release
  if (release !== "renamed") return defineStream(name, { schema });
  const read = ({ symbol, price, ...rest }: Quote) => ({
    ...rest,
    ticker: symbol,
    price: price * 100,
  });
  const write = ({ ticker, price, ...rest }: Quote) => ({
    ...rest,
    symbol: ticker,
    price: price / 100,
  });
  return defineStream(name, { schema, version: 2, previous: { 1: { read, write } } });
}

/** Draws an item for a producer of a release. */
export function quoteOf(release: Release, n: number, symbols: number, dice: Dice): Quote {
  const symbol = `S${dice.between(1, symbols)}`;
  const price = dice.between(1, 100);
  if (release === "first") return { n, symbol, price };
  const venue = dice.pick([{}, { venue: "main" }, { venue: "dark" }]);
  if (release === "renamed") return { n, ticker: symbol, price: price * 100, ...venue };
  return { n, symbol, price, ...venue };
}

/** Each filter as a query, and as the function with which a consumer would select by itself. */
export const filters: Record<
  FilterName,
  { readonly query: StreamFilter<Quote>; matches(quote: Quote): boolean }
> = {
  dollars: { query: { price: { $lte: 30 } }, matches: ({ price }) => price <= 30 },
  cents: { query: { price: { $gt: 7_000 } }, matches: ({ price }) => price > 7_000 },
  symbol: { query: { symbol: "S1" }, matches: ({ symbol }) => symbol === "S1" },
  ticker: { query: { ticker: "S1" }, matches: ({ ticker }) => ticker === "S1" },
  main: { query: { venue: "main" }, matches: ({ venue }) => venue === "main" },
  other: { query: { venue: { $ne: "main" } }, matches: ({ venue }) => venue !== "main" },
};
