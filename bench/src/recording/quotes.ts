/** As JSON, a small quote has about 60 bytes, and a large one about 1 KiB. */
export type QuoteSize = "small" | "large";

/** An item of the stream. */
export interface Quote {
  readonly symbol: string;
  readonly price: number;
  readonly at: number;
  readonly text?: string | undefined;
}

/** A run of consecutive quotes. */
export interface Quotes {
  readonly first: number;
  readonly count: number;
  readonly size: QuoteSize;
}

const symbols = Array.from({ length: 100 }, (_, number) => `SYMBOL-${1_000 + number}`);
const firstAt = 1_800_000_000_000;
const text = "x".repeat(955);

/** The quote with this number, which is the same in every process. */
export function createQuote(number: number, size: QuoteSize): Quote {
  const symbol = symbols[number % symbols.length] ?? "";
  const [price, at] = [(number % 9_973) / 8, firstAt + number];
  return size === "small" ? { symbol, price, at } : { symbol, price, at, text };
}

/** Throws unless `found` is the quote with this number. */
export function checkQuote(found: Quote, number: number, size: QuoteSize): void {
  const { symbol, price, at, text } = createQuote(number, size);
  if (found.at !== at || found.symbol !== symbol || found.price !== price || found.text !== text)
    throw new Error(
      `event ${number} should be the quote at ${at}, but is ${JSON.stringify(found)}`,
    );
}
