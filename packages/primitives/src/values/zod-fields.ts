// Packed values, unguarded validation and increments all conclude from the definition of a Zod 4 schema what it accepts
// and returns. A later Zod may add an option to a type that we know, and the conclusion would then be wrong. So this
// file lists the fields that we have checked, from Zod 4.0 to 4.7. Any other field leaves the work to Zod.

/** A definition has a `type` if it is a schema, a `check` if it is a check, and both if it is like `z.email()`. */
interface Definition {
  readonly type?: unknown;
  readonly check?: unknown;
  readonly format?: unknown;
}

type FieldsByName = Readonly<Record<string, readonly string[]>>;

const fieldsOfSchemas = ["type", "checks", "error"];
const fieldsOfChecks = ["check", "error", "abort", "when"];

const fieldsByType: FieldsByName = {
  string: ["coerce"],
  number: ["coerce"],
  boolean: ["coerce"],
  bigint: ["coerce"],
  date: ["coerce"],
  enum: ["entries"],
  literal: ["values"],
  template_literal: ["parts", "format"],
  array: ["element"],
  tuple: ["items", "rest"],
  set: ["valueType"],
  map: ["keyType", "valueType"],
  record: ["keyType", "valueType", "mode", "partial"],
  object: ["shape", "catchall"],
  union: ["options", "inclusive", "discriminator", "unionFallback"],
  intersection: ["left", "right"],
  optional: ["innerType"],
  nonoptional: ["innerType"],
  nullable: ["innerType"],
  readonly: ["innerType"],
  default: ["innerType", "defaultValue"],
  prefault: ["innerType", "defaultValue"],
};

const fieldsByCheck: FieldsByName = {
  less_than: ["value", "inclusive"],
  greater_than: ["value", "inclusive"],
  multiple_of: ["value"],
  number_format: ["format"],
  bigint_format: ["format"],
  min_length: ["minimum"],
  max_length: ["maximum"],
  length_equals: ["length"],
  min_size: ["minimum"],
  max_size: ["maximum"],
  size_equals: ["size"],
  string_format: ["format", "pattern", "fn", "enc"], // `enc` belongs to the many formats of `z.hash()`
  custom: ["fn", "path", "params"],
};

const fieldsByFormat: FieldsByName = {
  includes: ["includes", "position"],
  starts_with: ["prefix"],
  ends_with: ["suffix"],
  url: ["hostname", "protocol", "normalize"],
  uuid: ["version"],
  nanoid: ["length"],
  datetime: ["precision", "offset", "local"],
  time: ["precision"],
  ipv4: ["version"],
  ipv6: ["version"],
  cidrv4: ["version"],
  cidrv6: ["version"],
  jwt: ["alg"],
};

/** True if we know every field in the definition of a Zod 4 schema or check. It does not look into its checks or parts. */
export function hasKnownZodFields(definition: Definition): boolean {
  const { type, check, format } = definition;
  const known = [
    ...(type === undefined ? [] : fieldsOfSchemas),
    ...(check === undefined ? [] : fieldsOfChecks),
    ...lookUp(fieldsByType, type),
    ...lookUp(fieldsByCheck, check),
    ...lookUp(fieldsByFormat, format),
  ];
  return Object.keys(definition).every((field) => known.includes(field));
}

function lookUp(table: FieldsByName, name: unknown): readonly string[] {
  return (typeof name === "string" && Object.hasOwn(table, name) && table[name]) || [];
}
