import { type ConversionConfig, toJsonSchema } from "@valibot/to-json-schema";
import type { Schema } from "mosaik/internal/adapters";
import { bigintDigitsMax } from "./config.ts";

/** A JSON Schema of the draft 2020-12, as OpenAPI 3.1 uses it. Only the keywords that the gateway reads are typed. */
export interface JsonSchema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly prefixItems?: readonly JsonSchema[];
  readonly items?: JsonSchema | boolean;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly allOf?: readonly JsonSchema[];
  /** The JavaScript type that this JSON value stands for. */
  readonly "x-mosaik-type"?: NativeType;
  readonly [keyword: string]: unknown;
}

/** A request carries the input of a schema, and a response carries its output. */
export type Direction = "input" | "output";

/** The JavaScript types that JSON lacks. */
export type NativeType = "date" | "bigint" | "bytes" | "set" | "map" | "undefined";

/** The text of a bigint. */
export const bigintPattern: string = `^-?[0-9]{1,${bigintDigitsMax}}$`;
/** Padded base64. The groups of four are spelled out, so that generated clients and fuzzers get the length right. */
const base64Pattern = "^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$";

/** How each of these types travels. */
const nativeForms: Readonly<Record<NativeType, JsonSchema>> = {
  date: { type: "string", format: "date-time" },
  bigint: { type: "string", pattern: bigintPattern },
  bytes: { type: "string", contentEncoding: "base64", pattern: base64Pattern },
  set: { type: "array" },
  map: { type: "array", items: { type: "array", minItems: 2, maxItems: 2 } },
  undefined: { type: "null" },
};

/** These types by the names that schema libraries use for them, and by their classes. */
const nativeTypes = new Map<unknown, NativeType>([
  ["date", "date"],
  [Date, "date"],
  ["bigint", "bigint"],
  [Uint8Array, "bytes"],
  ["set", "set"],
  [Set, "set"],
  ["map", "map"],
  [Map, "map"],
  ["undefined", "undefined"],
  ["void", "undefined"],
]);

function nativeForm(nameOrClass: unknown): JsonSchema | undefined {
  const type = nativeTypes.get(nameOrClass);
  return type && { ...nativeForms[type], "x-mosaik-type": type };
}

const target = "draft-2020-12";

/** Standard JSON Schema, which Zod and ArkType implement. */
interface Describable {
  readonly vendor: string;
  readonly jsonSchema?: Record<
    Direction,
    (options: { target: string; libraryOptions?: object | undefined }) => JsonSchema
  >;
}

interface ZodOverride {
  readonly zodSchema: { readonly _zod: { def: { type: string }; bag: { Class?: unknown } } };
  readonly jsonSchema: object;
}

/** The standard leaves open what becomes of a type that JSON lacks, so each library is told in its own way. */
const libraryOptions: Readonly<Record<string, object>> = {
  zod: {
    unrepresentable: "any",
    override: ({ zodSchema: { _zod }, jsonSchema }: ZodOverride) =>
      Object.assign(jsonSchema, nativeForm(_zod.bag.Class ?? _zod.def.type)),
  },
  arktype: {
    fallback: {
      date: () => nativeForm("date"),
      domain: ({ domain }: { domain: string }) => nativeForm(domain) ?? {},
      proto: ({ proto }: { proto: unknown }) => nativeForm(proto) ?? {},
      unit: ({ unit }: { unit: unknown }) => nativeForm(typeof unit) ?? {},
      // Without this, the output of a morph would be described as its input.
      morph: ({ out }: { out: JsonSchema | null }) => out ?? {},
    },
  },
};

function valibotOptions(direction: Direction): ConversionConfig {
  return {
    target,
    typeMode: direction,
    errorMode: "ignore",
    overrideSchema: ({ valibotSchema }) =>
      nativeForm(Reflect.get(valibotSchema, "class") ?? valibotSchema.type) as object | undefined, // its type has no extensions
    // Nothing is known about what a transform returns. Without this, it would be described as its input.
    overrideAction: ({ valibotAction, errors }) =>
      direction === "output" && valibotAction.kind === "transformation" && errors ? {} : undefined,
  };
}

/** @throws if the library of the schema cannot describe it. */
function convert(schema: Schema, direction: Direction): JsonSchema {
  const { vendor, jsonSchema }: Describable = schema["~standard"];
  if (vendor === "valibot" && "kind" in schema) {
    // Valibot keeps its converter in a package of its own. The vendor vouches for the type.
    const converted: object = toJsonSchema(schema as never, valibotOptions(direction));
    return { ...converted };
  }
  if (jsonSchema === undefined)
    throw new Error(`this ${vendor} schema does not implement Standard JSON Schema`);
  return jsonSchema[direction]({ target, libraryOptions: libraryOptions[vendor] });
}

const componentsPath = "#/components/schemas/";
const schemaMaps = ["properties", "patternProperties", "dependentSchemas"];
const schemaLists = ["prefixItems", "anyOf", "oneOf", "allOf"];
const singleSchemas = [
  "items",
  "additionalProperties",
  "propertyNames",
  "contains",
  "not",
  "if",
  "then",
  "else",
];

/** The named JSON Schemas of one gateway: the `components.schemas` of its OpenAPI document. */
export class Components {
  readonly schemas: Record<string, JsonSchema> = {};
  readonly #onFailure: (name: string, error: unknown) => void;

  /** @param onFailure - is told of each schema that cannot be described, and so appears as any value. */
  constructor(onFailure: (name: string, error: unknown) => void) {
    this.#onFailure = onFailure;
  }

  /** Describes a schema under a name, and returns a reference to it. Without a schema, any value fits. */
  add(wantedName: string, schema: Schema | undefined, direction: Direction): JsonSchema {
    if (schema === undefined) return {};
    let converted: JsonSchema = {};
    try {
      converted = convert(schema, direction);
    } catch (error) {
      this.#onFailure(wantedName, error);
    }
    const { $defs = {}, $schema: _, ...root } = converted;
    // References start at the root of the whole document, so recursive and named parts become components too.
    const parts = [
      { from: "#", name: this.#reserve(wantedName), part: root },
      ...Object.entries($defs as Record<string, JsonSchema>).map(([key, part]) => ({
        from: `#/$defs/${key}`,
        name: this.#reserve(`${wantedName}.${key}`),
        part,
      })),
    ];
    const moved = new Map(parts.map(({ from, name }) => [from, componentsPath + name]));
    for (const { name, part } of parts) this.schemas[name] = adapt(part, moved, direction);
    return { $ref: `${moved.get("#")}` };
  }

  /** Gives a name to a JSON Schema of the gateway itself, and returns a reference to it. A recursive schema is a function of that reference. */
  addJson(wantedName: string, schema: JsonSchema | ((self: JsonSchema) => JsonSchema)): JsonSchema {
    const name = this.#reserve(wantedName);
    const reference = { $ref: componentsPath + name };
    this.schemas[name] = typeof schema === "function" ? schema(reference) : schema;
    return reference;
  }

  /** Follows references until it reaches a schema that is not a reference. */
  resolve(schema: JsonSchema): JsonSchema {
    const found = schema.$ref && this.schemas[schema.$ref.slice(componentsPath.length)];
    return found ? this.resolve(found) : schema;
  }

  #reserve(wanted: string): string {
    const allowed = wanted.replaceAll(/[^\w.-]/g, "_");
    let name = allowed;
    for (let count = 2; Object.hasOwn(this.schemas, name); count++) name = `${allowed}-${count}`;
    this.schemas[name] = {};
    return name;
  }
}

/** Copies a library's schema for the document. It follows only keywords, because a field may be called `$ref` too. */
function adapt(
  schema: JsonSchema,
  moved: ReadonlyMap<string, string>,
  direction: Direction,
): JsonSchema {
  if (typeof schema !== "object") return schema; // `true` and `false` are schemas too
  const inner = (part: JsonSchema): JsonSchema => adapt(part, moved, direction);
  const copy: Record<string, unknown> = {};
  for (const [keyword, value] of Object.entries(schema)) {
    // The keyword tells us the type of its value, which makes the casts safe.
    if (schemaMaps.includes(keyword)) {
      const entries = Object.entries(value as Record<string, JsonSchema>);
      copy[keyword] = Object.fromEntries(entries.map(([key, part]) => [key, inner(part)]));
    } else if (schemaLists.includes(keyword)) copy[keyword] = (value as JsonSchema[]).map(inner);
    else if (singleSchemas.includes(keyword)) copy[keyword] = inner(value as JsonSchema);
    else copy[keyword] = value;
  }
  if (schema.$ref !== undefined) copy["$ref"] = moved.get(unescapePointer(schema.$ref));
  if (direction === "output") {
    // Generated clients would refuse a field that a later release adds.
    if (schema.additionalProperties === false) delete copy["additionalProperties"];
    // A field that is undefined is left out of the JSON.
    const isSent = (name: string): boolean => !mayBeUndefined(schema.properties?.[name] ?? {});
    if (schema.required !== undefined) copy["required"] = schema.required.filter(isSent);
  }
  return copy;
}

function unescapePointer(reference: string): string {
  return decodeURIComponent(reference).replaceAll("~1", "/").replaceAll("~0", "~");
}

function mayBeUndefined(schema: JsonSchema): boolean {
  const isAnything = Object.keys(schema).length === 0;
  return (
    isAnything ||
    schema["x-mosaik-type"] === "undefined" ||
    (schema.anyOf ?? []).some(mayBeUndefined)
  );
}
