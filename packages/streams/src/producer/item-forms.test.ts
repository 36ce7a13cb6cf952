import { silentLogger } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { defineStream, splitFrames, translationOf } from "../define-stream.ts";
import { withTrace } from "../items/item-trace.ts";
import { ItemForms } from "./item-forms.ts";

const Orders = defineStream<{ readonly id: number }>("orders", {
  version: 2,
  previous: { 1: { write: ({ id }) => ({ number: id }) } },
  partitionBy: ({ id }) => id % 2,
});
const trace = new Uint8Array(25).fill(0xab);
const forms = new ItemForms(
  translationOf(Orders, () => silentLogger),
  true,
);
const encoded = (value: object) => Orders.codec.encode(value as { id: number });
const framed = (items: readonly Uint8Array[]) => ({
  frames: concatBytes(...items.map((item) => frame(frameKinds.data, item))),
  items: items.length,
});

it("items lose their trace contexts when they get an earlier version", () => {
  const pack = framed([withTrace(encoded({ id: 1 }), trace), withTrace(encoded({ id: 2 }), trace)]);
  const earlier = forms.translate(pack, 1);
  expect(splitFrames(earlier.frames)).toEqual([encoded({ number: 1 }), encoded({ number: 2 })]);
  expect(forms.translate(pack, 1)).toBe(earlier);
});
