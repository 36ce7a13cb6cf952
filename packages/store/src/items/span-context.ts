import type { Span } from "@mosaik/primitives";

/** Adds the context of the producing span to a job or an event. Without a span, it takes no extra space. */
export function withSpanContext<Item extends { readonly trace?: Uint8Array | undefined }>(
  item: Item,
  span: Span | undefined,
): Item {
  const trace = span?.context;
  return trace === undefined ? item : { ...item, trace };
}
