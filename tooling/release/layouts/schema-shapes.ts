import { choice, optional, type Shape } from "./lines.ts";

/** What this report reads of Valibot's schemas and actions. Which members exist depends on `type`. */
interface ValibotNode {
  readonly kind: string;
  readonly type: string;
  readonly pipe?: readonly ValibotNode[];
  readonly requirement?: unknown;
  readonly literal?: unknown;
  readonly entries: Readonly<Record<string, ValibotNode>>;
  readonly wrapped: ValibotNode;
  readonly item: ValibotNode;
  readonly items: readonly ValibotNode[];
  readonly key: string | ValibotNode;
  readonly value: ValibotNode;
  readonly options: readonly ValibotNode[];
}

/** True for a schema of Valibot. */
export function isSchema(value: unknown): boolean {
  return Object(value).kind === "schema" && "~run" in Object(value);
}

/** Describes schemas, whose fields have names. Each field is a line, so that an optional field is only a new line. */
export class SchemaShapes {
  /** The schemas that were described as a part of another. */
  readonly nested = new Set<unknown>();

  shapeOf(schema: unknown): Shape {
    if (!isSchema(schema)) throw new Error("the report can describe only the schemas of Valibot");
    const node = schema as ValibotNode;
    const shape = this.#withoutLimits(node);
    return { ...shape, text: [shape.text, ...this.#limits(node)].join(", ") };
  }

  #part(node: ValibotNode): Shape {
    this.nested.add(node);
    return this.shapeOf(node);
  }

  #limits({ pipe = [] }: ValibotNode): string[] {
    return pipe.flatMap((node) => {
      const { kind, type, requirement } = node;
      if (kind === "schema") {
        this.nested.add(node);
        return this.#limits(node);
      }
      if (kind !== "validation" || type === "check") return [];
      const isShown = typeof requirement === "number" || requirement instanceof RegExp;
      return isShown ? `${type} ${requirement}` : type;
    });
  }

  #withoutLimits(node: ValibotNode): Shape {
    const withParts = (text: string, parts: (readonly [string, ValibotNode])[]): Shape => ({
      text,
      parts: Object.fromEntries(parts.map(([name, part]) => [name, this.#part(part)])),
    });
    switch (node.type) {
      case "optional":
      case "exact_optional":
      case "nullish":
        return optional(this.#part(node.wrapped));
      case "nullable": {
        const shape = this.#part(node.wrapped);
        return { ...shape, text: `nullable ${shape.text}` };
      }
      case "object":
      case "loose_object":
      case "strict_object":
        return withParts(node.type, Object.entries(node.entries));
      case "array":
        return withParts("array", [["[]", node.item]]);
      case "tuple":
        return withParts(
          `tuple of ${node.items.length}`,
          node.items.map((item, at) => [`[${at}]`, item]),
        );
      case "record":
        return withParts("record", [
          ["[key]", node.key as ValibotNode],
          ["[value]", node.value],
        ]);
      case "variant":
      case "union":
        return withParts(
          node.type,
          node.options.map((option, at) => [
            choice(option.entries?.[node.key as string]?.literal ?? at),
            option,
          ]),
        );
      case "picklist":
        return {
          text: "picklist",
          parts: Object.fromEntries(
            node.options.map((value) => [choice(value), { text: "value" }]),
          ),
        };
      case "literal":
        return { text: JSON.stringify(node.literal) };
      case "any":
      case "boolean":
      case "custom":
      case "instance":
      case "lazy":
      case "never":
      case "null":
      case "number":
      case "string":
      case "undefined":
      case "unknown":
      case "void":
        return { text: node.type };
      default:
        throw new Error(`add a case for the schema "${node.type}" to schema-shapes.ts`);
    }
  }
}
