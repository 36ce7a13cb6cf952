import type { Schema } from "@mosaik/primitives";
import type { Bound } from "../map/operations.ts";

/** The rules of a schema for numbers that can be enforced without running the schema. */
export interface NumberRules {
  readonly bounds: readonly Bound[];
  readonly isInteger: boolean;
}

/** The part of Standard JSON Schema that is needed here. Zod and ArkType have it; Valibot needs a wrapper for it. */
interface WithJsonSchema {
  readonly vendor: string;
  readonly jsonSchema?: { output(options: { target: string }): Record<string, unknown> };
}

/** One end of an interval. */
interface Limit {
  readonly value: number;
  readonly isExcluded: boolean;
}

/** An interval that contains all numbers that a schema accepts. */
interface Interval {
  readonly low: Limit;
  readonly high: Limit;
  readonly isInteger: boolean;
}

const allNumbers = between(Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY);
const noNumbers = {
  ...between(Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY),
  isInteger: true,
};

const known = new WeakMap<Schema, NumberRules>();

/**
 * Reads the rules of a schema such as `z.number().int().min(0)` from its JSON Schema. A schema
 * without a JSON Schema yields no rules. A union, such as a nullable number, has the outermost
 * bounds of its alternatives.
 */
export function numberRulesOf(schema: Schema): NumberRules {
  let rules = known.get(schema);
  if (rules === undefined) {
    const description = describe(schema["~standard"]);
    const { low, high, isInteger } = intervalOf(description, description["$defs"]);
    const bounds: Bound[] = [
      [low.isExcluded ? "above" : "at least", low.value],
      [high.isExcluded ? "below" : "at most", high.value],
    ];
    rules = {
      bounds: bounds.filter(([, limit]) => Number.isFinite(limit)),
      // A schema without any numbers is left to the data nodes, which say that the value is not a number.
      isInteger: isInteger && low.value <= high.value,
    };
    known.set(schema, rules);
  }
  return rules;
}

function intervalOf(description: unknown, definitions: unknown): Interval {
  const fields: Record<string, unknown> = Object(description);
  const { type = "number", $ref, allOf, anyOf = fields["oneOf"] } = fields;
  const types = [type].flat();
  if (!types.includes("number") && !types.includes("integer")) return noNumbers;
  const inner = (part: unknown) => intervalOf(part, definitions);
  const limit = (keyword: string, otherwise: number): number => {
    const value = fields[keyword];
    return typeof value === "number" ? value : otherwise;
  };
  const parts = [
    {
      ...between(limit("minimum", -Infinity), limit("maximum", Infinity)),
      isInteger: !types.includes("number"),
    },
    between(limit("exclusiveMinimum", -Infinity), limit("exclusiveMaximum", Infinity), true),
  ];
  const literals = "const" in fields ? [fields["const"]] : fields["enum"];
  if (Array.isArray(literals)) parts.push(literals.map(intervalOfLiteral).reduce(union, noNumbers));
  if (Array.isArray(anyOf)) parts.push(anyOf.map(inner).reduce(union, noNumbers));
  if (Array.isArray(allOf)) parts.push(...allOf.map(inner));
  if (typeof $ref === "string") {
    // Leaving out the definition that is being followed ends any cycle.
    const { [$ref.replace("#/$defs/", "")]: target, ...others } = Object(definitions);
    parts.push(intervalOf(target, others));
  }
  return parts.reduce(intersection, allNumbers);
}

function intervalOfLiteral(value: unknown): Interval {
  if (typeof value !== "number") return noNumbers;
  return { ...between(value, value), isInteger: Number.isInteger(value) };
}

function between(low: number, high: number, isExcluded = false): Interval {
  return { low: { value: low, isExcluded }, high: { value: high, isExcluded }, isInteger: false };
}

function union(a: Interval, b: Interval): Interval {
  return {
    low: startsEarlier(a, b) ? a.low : b.low,
    high: endsLater(a, b) ? a.high : b.high,
    isInteger: a.isInteger && b.isInteger,
  };
}

function intersection(a: Interval, b: Interval): Interval {
  return {
    low: startsEarlier(a, b) ? b.low : a.low,
    high: endsLater(a, b) ? b.high : a.high,
    isInteger: a.isInteger || b.isInteger,
  };
}

function startsEarlier({ low: a }: Interval, { low: b }: Interval): boolean {
  return a.value === b.value ? b.isExcluded : a.value < b.value;
}

function endsLater({ high: a }: Interval, { high: b }: Interval): boolean {
  return a.value === b.value ? b.isExcluded : a.value > b.value;
}

function describe(standard: WithJsonSchema): Record<string, unknown> {
  try {
    return standard.jsonSchema?.output({ target: "draft-2020-12" }) ?? {};
  } catch {
    // Libraries throw for what JSON Schema cannot express, such as a transform.
    return {};
  }
}
