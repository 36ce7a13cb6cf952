import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type Codec,
  definePresence,
  defineStream,
  defineTopic,
  defineView,
  jsonCodec,
  rawCodec,
} from "../src/index.ts";

const schema = z.object({ celsius: z.number().default(0) });
const codec = jsonCodec;

test("a codec for any value keeps the types of a definition", () => {
  const from = defineStream("readings", { schema });
  expectTypeOf(defineStream("readings", { schema, codec })).toEqualTypeOf(from);
  expectTypeOf(defineTopic("readings", { schema, codec }).schema).toEqualTypeOf(from.schema);
  expectTypeOf(definePresence("readings", { schema, codec }).schema).toEqualTypeOf(from.schema);
  defineView("count", {
    from,
    codec,
    acceptPartial: true,
    initial: () => ({ count: 0 }),
    reduce(entry) {
      expectTypeOf(entry).toEqualTypeOf<{ count: number }>();
      return entry;
    },
  });
});

test("a codec for one type gives its type to the entries of a view", () => {
  const Latest = defineView("latest", {
    from: defineStream("readings", { schema }),
    codec: codec as Codec<number[]>, // it stands for a codec of the application
    acceptPartial: true,
    initial: () => [],
    reduce: (entry, { celsius }) => [...entry.slice(-9), celsius],
  });
  expectTypeOf(Latest.initial).returns.toEqualTypeOf<number[]>();
});

test("a codec for one type gives its type to a stream without a schema, and must fit a schema", () => {
  expectTypeOf(defineStream("frames", { codec: rawCodec }).codec).toEqualTypeOf(rawCodec);
  // @ts-expect-error: rawCodec cannot encode an object
  defineStream("readings", { schema, codec: rawCodec });
});
