import { expect, it } from "vitest";
import * as z from "zod";
import * as mini from "zod/mini";
import type { Schema } from "../error.ts";
import { onlyChecks } from "./checking-schema.ts";
import { packedFormOf } from "./packed/packed-form.ts";

const error = "wrong";
const ofCheck = { error, abort: true, when: () => true };
const point = z.object({ x: z.number(), y: z.number() }, { error });
const tagged = (kind: string) => z.object({ kind: z.literal(kind) });

/** Every type, check and format that is packed, with its options. */
const schemas: Record<string, Schema[]> = {
  scalars: [
    z.string({ error }),
    z.number(error),
    z.boolean({ message: error }),
    z.bigint(),
    z.date(),
    z.null(),
  ],
  choices: [
    z.enum(["a", "b"]).extract(["a"]),
    z.literal([1, "a"]),
    z.templateLiteral(["a", z.int()]),
  ],
  anything: [z.unknown(), z.any(), z.instanceof(Uint8Array, { error })],
  numbers: [
    z.int().gt(0, ofCheck).lte(9).multipleOf(3),
    z.number().int(),
    z.float32(),
    z.int64(),
    z.date().min(0),
  ],
  texts: [
    z.string().min(1, ofCheck).max(9).length(3).regex(/a/).lowercase().uppercase(),
    z
      .string()
      .includes("a", { position: 1 })
      .startsWith("a")
      .endsWith("a")
      .email()
      .url()
      .datetime(),
  ],
  ids: [
    z.email({ pattern: /a/ }),
    z.guid(),
    z.uuid({ version: "v4" }),
    z.uuidv7(),
    z.ulid(),
    z.nanoid({ length: 5 }),
    z.cuid(),
    z.cuid2(),
  ],
  times: [
    z.iso.date(),
    z.iso.time({ precision: 0 }),
    z.iso.duration(),
    z.iso.datetime({ precision: 3, offset: true, local: true }),
  ],
  addresses: [
    z.url({ hostname: /a/, protocol: /a/, normalize: true }),
    z.httpUrl(),
    z.ipv4(),
    z.ipv6(),
    z.cidrv4(),
    z.cidrv6(),
    z.e164(),
    z.hostname(),
  ],
  encodings: [
    z.base64(),
    z.base64url(),
    z.jwt({ alg: "ES256" }),
    z.hex(),
    z.hash("sha256", { enc: "base64" }),
    z.stringFormat("word", /a/),
  ],
  refinements: [
    z.string().refine(() => true, { error, abort: true, path: ["a"], params: { a: 1 } }),
  ],
  wrappers: [
    z.string().nullish(),
    z.string().default("").describe("a"),
    z.string().exactOptional(),
    z.string().brand().meta({ title: "a" }),
  ],
  lists: [
    z.array(point).min(1, ofCheck).max(9).length(3),
    z.tuple([point]),
    z.set(z.string()).min(1).max(9).size(3),
  ],
  maps: [
    z.map(z.string(), point).min(1),
    z.record(z.string(), point),
    z.record(z.enum(["a"]), point),
    z.partialRecord(z.enum(["a"]), point),
  ],
  objects: [
    point.strict(),
    point.strip(),
    point.pick({ x: true }),
    point.omit({ x: true }),
    point.partial().required(),
    point.extend({ z: z.number() }),
    point.merge(tagged("a")),
  ],
  unions: [
    z.union([z.string(), z.null()]),
    z.xor([z.string(), z.null()]),
    z.discriminatedUnion("kind", [tagged("a"), tagged("b")], { unionFallback: false }),
  ],
  mini: [
    mini.strictObject({
      a: mini._default(mini.string(), ""),
      b: mini.array(mini.email()).check(mini.minLength(1)),
    }),
  ],
};

// The ids are those of the first release that packed values. Nodes pack for each other only if their ids are equal.
it("each option of today's Zod keeps its packed form", () => {
  const ids = Object.entries(schemas).map(([name, list]) => {
    const prefixes = list.map((schema) => packedFormOf(schema)?.id.slice(0, 6) ?? "none");
    return `${name}: ${prefixes.join(" ")}`;
  });
  expect(ids).toMatchInlineSnapshot(`
    [
      "scalars: 0c2eba 6d906a 36668c 114950 683a9a 1ea931",
      "choices: 5f6389 b95664 ef93c4",
      "anything: 0fc327 db7525 a40ddb",
      "numbers: 6d906a 6d906a 6d906a 114950 683a9a",
      "texts: 0c2eba 0c2eba",
      "ids: 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba",
      "times: 0c2eba 0c2eba 0c2eba 0c2eba",
      "addresses: 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba",
      "encodings: 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba 0c2eba",
      "refinements: 0c2eba",
      "wrappers: 4d85f5 d37483 150811 0c2eba",
      "lists: 95c6ed 2e2fd5 96ce94",
      "maps: 59231c f6ac7b 6b7e48 6b7e48",
      "objects: 63257a 63257a c32647 bb1261 2d4399 812ab0 0b3cb1",
      "unions: f06410 f06410 19dea5",
      "mini: d47400",
    ]
  `);
});

/** Plays a later Zod, which has a further option. */
function later<Node extends { _zod: { def: object } }>(node: Node, field = "allowsEmpty"): Node {
  Object.assign(node._zod.def, { [field]: false });
  return node;
}

it.each<[string, z.ZodType]>([
  ["a string", later(z.string())],
  ["a string, although a record has it", later(z.string(), "partial")],
  ["an object", later(z.object({ a: z.string() }))],
  ["a wrapper", later(z.string().optional())],
  ["a format", later(z.url())],
  ["a check of a string", z.string().check(later(z.minLength(1)))],
  ["a check of an array", z.array(z.string()).check(later(z.minLength(1)))],
  ["an option of a union", z.union([later(z.string()), z.null()])],
  ["the keys of a record", z.record(later(z.enum(["a"])), z.string())],
  ["the other keys of an object", z.object({ a: z.string() }).catchall(later(z.never()))],
])(
  "a schema is neither packed nor run without guards if we do not know a field of %s",
  (_, part) => {
    const schema = z.object({ part });
    expect(packedFormOf(schema)).toBeUndefined();
    expect(onlyChecks(schema)).toBe(false);
  },
);
