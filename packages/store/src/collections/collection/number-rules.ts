import type { Schema } from "@mosaik/primitives";
import { hasKnownZodFields } from "@mosaik/primitives/internal";
import type { Bound } from "../map/operations.ts";

// Data nodes cannot run a schema, but they can enforce its bounds. These are read from the description that each library
// keeps of a schema. A JSON Schema would not do, because Zod leaves refinements out of it without saying so. Whatever is
// not recognised here counts as unknown, which makes an increment slower but never wrong.

/** The rules of a schema for finite numbers that can be enforced without running the schema. */
export interface NumberRules {
  /** At most one lower and one upper bound. */
  readonly bounds: readonly Bound[];
  readonly isInteger: boolean;
  /** True if the schema accepts, unchanged, every finite number that follows these rules. */
  readonly isComplete: boolean;
}

/** One of the conditions that a schema checks in turn. `no-numbers` stands for another type, such as a string. */
type Rule = Bound | "integer" | "no-numbers" | "unknown";

const safeIntegers = integersBetween(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);

const known = new WeakMap<Schema, NumberRules>();

/** Reads the rules of a schema of Zod 3, Zod 4, Valibot or ArkType, such as `z.number().int().min(0)`. */
export function numberRulesOf(schema: Schema): NumberRules {
  let rules = known.get(schema);
  if (rules === undefined) {
    rules = summarise(rulesOf(schema));
    known.set(schema, rules);
  }
  return rules;
}

function summarise(rules: readonly Rule[]): NumberRules {
  // An unknown rule may be a conversion, so the rules after it may be about another number.
  const end = rules.findIndex((rule) => rule === "unknown" || rule === "no-numbers");
  const certain = end === -1 ? rules : rules.slice(0, end);
  let low: Bound = ["at least", Number.NEGATIVE_INFINITY];
  let high: Bound = ["at most", Number.POSITIVE_INFINITY];
  for (const rule of certain) {
    if (typeof rule === "string") continue;
    const [relation, limit] = rule;
    if (relation === "at least" && limit > low[1]) low = rule;
    if (relation === "above" && limit >= low[1]) low = rule;
    if (relation === "at most" && limit < high[1]) high = rule;
    if (relation === "below" && limit <= high[1]) high = rule;
  }
  return {
    bounds: [low, high].filter(([, limit]) => Number.isFinite(limit)),
    isInteger: certain.includes("integer"),
    isComplete: end === -1,
  };
}

function rulesOf(schema: Schema): Rule[] {
  switch (schema["~standard"].vendor) {
    case "zod":
      return "_zod" in schema ? rulesOfZod4(schema) : rulesOfZod3(schema);
    case "valibot":
      return rulesOfValibot(schema);
    case "arktype":
      return rulesOfArkType(fieldsOf(schema)["json"]);
    default:
      return ["unknown"];
  }
}

function rulesOfZod4(schema: unknown): Rule[] {
  const definition = zod4DefinitionOf(schema);
  if (!hasKnownZodFields(definition)) return ["unknown"];
  const { check, checks = [] } = definition;
  // A format, such as `z.int()`, is its own first check.
  const ofFormat = check === undefined ? [] : rulesOfZod4Check(schema);
  return [...rulesOfZod4Type(definition), ...ofFormat, ...rulesOfAll(checks, rulesOfZod4Check)];
}

function rulesOfZod4Type(definition: Fields): Rule[] {
  const { type, coerce, innerType, options, left, right, values } = definition;
  switch (type) {
    case "number":
    case "any":
    case "unknown":
      return [];
    case "optional":
    case "nonoptional":
    case "nullable":
    case "default":
    case "prefault":
    case "readonly":
      return rulesOfZod4(innerType);
    case "union":
      return rulesOfUnion(options, rulesOfZod4);
    case "intersection":
      return rulesOfAll([left, right], rulesOfZod4);
    case "literal":
      return rulesOfUnion(values, rulesOfLiteral);
    case "null":
    case "undefined":
    case "string":
    case "boolean":
      return [coerce ? "unknown" : "no-numbers"];
    default:
      return ["unknown"];
  }
}

function rulesOfZod4Check(node: unknown): Rule[] {
  const definition = zod4DefinitionOf(node);
  const { check, when, inclusive, value, format } = definition;
  if (when !== undefined || !hasKnownZodFields(definition)) return ["unknown"];
  switch (check) {
    case "greater_than":
      return bound(inclusive ? "at least" : "above", value);
    case "less_than":
      return bound(inclusive ? "at most" : "below", value);
    case "number_format":
      if (format === "safeint") return safeIntegers;
      if (format === "int32") return integersBetween(-(2 ** 31), 2 ** 31 - 1);
      if (format === "uint32") return integersBetween(0, 2 ** 32 - 1);
      return format === "float64" ? [] : ["unknown"];
    case "describe":
    case "meta":
      return [];
    default:
      return ["unknown"];
  }
}

function zod4DefinitionOf(node: unknown): Fields {
  return fieldsOf(fieldsOf(fieldsOf(node)["_zod"])["def"]);
}

function rulesOfZod3(schema: unknown): Rule[] {
  const definition = fieldsOf(fieldsOf(schema)["_def"]);
  const { typeName, checks, coerce, innerType, type, options, left, right, value } = definition;
  switch (typeName) {
    case "ZodNumber":
      return rulesOfAll(checks, rulesOfZod3Check);
    case "ZodAny":
    case "ZodUnknown":
      return [];
    case "ZodOptional":
    case "ZodNullable":
    case "ZodDefault":
    case "ZodReadonly":
      return rulesOfZod3(innerType);
    case "ZodBranded":
      return rulesOfZod3(type);
    case "ZodUnion":
      return rulesOfUnion(options, rulesOfZod3);
    case "ZodIntersection":
      return rulesOfAll([left, right], rulesOfZod3);
    case "ZodLiteral":
      return rulesOfLiteral(value);
    case "ZodNull":
    case "ZodUndefined":
    case "ZodString":
    case "ZodBoolean":
      return [coerce ? "unknown" : "no-numbers"];
    default:
      return ["unknown"];
  }
}

function rulesOfZod3Check(check: unknown): Rule[] {
  const { kind, inclusive, value } = fieldsOf(check);
  switch (kind) {
    case "min":
      return bound(inclusive ? "at least" : "above", value);
    case "max":
      return bound(inclusive ? "at most" : "below", value);
    case "int":
      return ["integer"];
    case "finite":
      return [];
    default:
      return ["unknown"];
  }
}

/** Reads a schema, or an action of a pipe. */
function rulesOfValibot(item: unknown): Rule[] {
  const fields = fieldsOf(item);
  const { kind, type, pipe, wrapped, options, literal, requirement } = fields;
  // `fallback()` and `pipe()` copy the fields of the schema that they wrap, so they must be recognised first.
  if ("fallback" in fields) return ["unknown"];
  if (pipe !== undefined) return rulesOfAll(pipe, rulesOfValibot);
  if (kind === "metadata") return [];
  switch (type) {
    case "number":
    case "any":
    case "unknown":
    case "finite":
    case "brand":
    case "flavor":
    case "readonly":
      return [];
    case "min_value":
      return bound("at least", requirement);
    case "gt_value":
      return bound("above", requirement);
    case "max_value":
      return bound("at most", requirement);
    case "lt_value":
      return bound("below", requirement);
    case "integer":
      return ["integer"];
    case "safe_integer":
      return safeIntegers;
    case "optional":
    case "nullable":
    case "nullish":
    case "undefinedable":
      return rulesOfValibot(wrapped);
    case "union":
      return rulesOfUnion(options, rulesOfValibot);
    case "intersect":
      return rulesOfAll(options, rulesOfValibot);
    case "literal":
      return rulesOfLiteral(literal);
    case "null":
    case "undefined":
    case "string":
    case "boolean":
      return ["no-numbers"];
    default:
      return ["unknown"];
  }
}

/** Reads the `json` of a type, which lists refinements and conversions too. An array is a union. */
function rulesOfArkType(json: unknown): Rule[] {
  if (Array.isArray(json)) return rulesOfUnion(json, rulesOfArkType);
  if (json === "number") return [];
  if (json === "string") return ["no-numbers"];
  if (typeof json !== "object" || json === null) return ["unknown"];
  return Object.entries(json).flatMap(([name, constraint]): Rule[] => {
    // A constraint is a bare value, unless it has a description or is exclusive.
    const { rule = constraint, exclusive } = fieldsOf(constraint);
    switch (name) {
      case "domain":
        return rulesOfArkType(fieldsOf(constraint)["domain"] ?? constraint);
      case "min":
        return bound(exclusive ? "above" : "at least", rule);
      case "max":
        return bound(exclusive ? "below" : "at most", rule);
      case "divisor":
        return [rule === 1 ? "integer" : "unknown"];
      case "unit":
        return rulesOfLiteral(constraint);
      case "meta":
        return [];
      default:
        return ["unknown"];
    }
  });
}

function rulesOfAll(parts: unknown, read: (part: unknown) => Rule[]): Rule[] {
  return Array.isArray(parts) ? parts.flatMap((part) => read(part)) : ["unknown"];
}

/** There may be gaps between several alternatives that accept numbers, so only a single such alternative is understood. */
function rulesOfUnion(alternatives: unknown, read: (alternative: unknown) => Rule[]): Rule[] {
  if (!Array.isArray(alternatives)) return ["unknown"];
  const [first, ...others] = alternatives
    .map((alternative) => read(alternative))
    .filter(([type]) => type !== "no-numbers");
  return others.length === 0 ? (first ?? ["no-numbers"]) : ["unknown"];
}

function rulesOfLiteral(value: unknown): Rule[] {
  return [typeof value === "number" ? "unknown" : "no-numbers"];
}

function bound(relation: Bound[0], limit: unknown): Rule[] {
  if (typeof limit === "number" && Number.isFinite(limit)) return [[relation, limit]];
  const isLower = relation === "at least" || relation === "above";
  const noLimit = isLower ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return limit === noLimit ? [] : ["unknown"];
}

function integersBetween(low: number, high: number): Rule[] {
  return ["integer", ["at least", low], ["at most", high]];
}

type Fields = Readonly<Record<string, unknown>>;

function fieldsOf(value: unknown): Fields {
  return Object(value);
}
