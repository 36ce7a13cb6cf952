import { concatBytes, silentLogger } from "@mosaik/primitives";
import { frame, frameKinds } from "@mosaik/transport/advanced";
import { expect, it } from "vitest";
import { defineStream, splitFrames, translationOf } from "../define-stream.ts";
import { withTrace } from "../item-trace.ts";
import { ItemForms } from "./item-forms.ts";

const Orders = defineStream<{ readonly id: number }>("orders", {
  version: 2,
  previous: { 1: { write: ({ id }) => ({ number: id }) } },
  partitionBy: ({ id }) => id % 2,
});
const trace = new Uint8Array(25).fill(0xab);
const forms = new ItemForms(
  2,
  translationOf(Orders, () => silentLogger),
  true,
);
const encoded = (value: object) => Orders.codec.encode(value as { id: number });
const framed = (items: readonly Uint8Array[]) => ({
  frames: concatBytes(...items.map((item) => frame(frameKinds.data, item))),
  items: items.length,
});

it("items lose their trace contexts for consumers that do not read them, and get an earlier version", () => {
  const batch = framed([
    withTrace(encoded({ id: 1 }), trace),
    withTrace(encoded({ id: 2 }), trace),
  ]);
  expect(splitFrames(forms.translate(batch, 2).frames)).toEqual([
    encoded({ id: 1 }),
    encoded({ id: 2 }),
  ]);
  const earlier = forms.translate(batch, 1);
  expect(splitFrames(earlier.frames)).toEqual([encoded({ number: 1 }), encoded({ number: 2 })]);
  expect(forms.translate(batch, 1)).toBe(earlier);
});
