import type { Bound } from "@mosaik/keyspace";
import type { Schema } from "@mosaik/primitives";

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

const keywords = [
  ["minimum", "at least"],
  ["exclusiveMinimum", "above"],
  ["maximum", "at most"],
  ["exclusiveMaximum", "below"],
] as const;

const known = new WeakMap<Schema, NumberRules>();

/** Reads the rules of a schema such as `z.number().int().min(0)` from its JSON Schema. Without one there are none. */
export function numberRulesOf(schema: Schema): NumberRules {
  let rules = known.get(schema);
  if (rules === undefined) {
    const description = describe(schema["~standard"]);
    const bounds = keywords.flatMap(([keyword, relation]): Bound[] => {
      const limit = description[keyword];
      return typeof limit === "number" && Number.isFinite(limit) ? [[relation, limit]] : [];
    });
    rules = { bounds, isInteger: description["type"] === "integer" };
    known.set(schema, rules);
  }
  return rules;
}

function describe(standard: WithJsonSchema): Record<string, unknown> {
  try {
    return standard.jsonSchema?.output({ target: "draft-2020-12" }) ?? {};
  } catch {
    // Libraries throw for what JSON Schema cannot express, such as a transform.
    return {};
  }
}
