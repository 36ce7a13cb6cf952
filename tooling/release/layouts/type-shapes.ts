// Describes JSON and CBOR that has no schema, by the type of what is encoded. It reads only the syntax, because the
// type checker would take many seconds.
import { posix } from "node:path";
import ts from "typescript";
import { choice, optional, type Shape } from "./lines.ts";

type Declaration = ts.InterfaceDeclaration | ts.TypeAliasDeclaration;

/** Describes types that the sources declare. Each field is a line, as for a schema. */
export class TypeShapes {
  readonly #code: ReadonlyMap<string, string>;
  readonly #parsed = new Map<string, ts.SourceFile>();
  readonly #open = new Set<Declaration>();

  constructor(code: ReadonlyMap<string, string>) {
    this.#code = code;
  }

  shapeOf(file: string, name: string): Shape {
    const declaration = this.#find(file, name);
    if (declaration !== undefined) return this.#declared(declaration);
    throw new Error(
      `packages/${file} has no type "${name}". If you have moved or renamed it, do so in tooling/release/layouts too.`,
    );
  }

  /** Finds a type that a file declares, or imports from its own package. */
  #find(file: string, name: string): Declaration | undefined {
    const source =
      this.#parsed.get(file) ??
      ts.createSourceFile(file, this.#code.get(file) ?? "", ts.ScriptTarget.Latest, true);
    this.#parsed.set(file, source);
    for (const statement of source.statements) {
      if (ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement)) {
        if (statement.name.text === name) return statement;
      } else if (ts.isImportDeclaration(statement)) {
        const names = statement.importClause?.namedBindings;
        if (names === undefined || !ts.isNamedImports(names)) continue;
        const imported = names.elements.find((element) => element.name.text === name);
        if (imported === undefined) continue;
        const from = posix.join(file, "..", statement.moduleSpecifier.getText().slice(1, -1));
        return this.#find(from, (imported.propertyName ?? imported.name).text);
      }
    }
    return undefined;
  }

  #declared(declaration: Declaration): Shape {
    if (this.#open.has(declaration)) return { text: "recursive" };
    this.#open.add(declaration);
    const shape = ts.isTypeAliasDeclaration(declaration)
      ? this.#type(declaration.type)
      : merge([
          ...(declaration.heritageClauses?.[0]?.types.map((base) => this.#type(base)) ?? []),
          this.#members(declaration.members),
        ]);
    this.#open.delete(declaration);
    return shape;
  }

  #members(members: readonly ts.TypeElement[]): Shape {
    const parts = members.filter(ts.isPropertySignature).map(({ name, type, questionToken }) => {
      const shape = this.#type(type as ts.TypeNode); // the compiler demands it
      const isMarked = shape.text.startsWith("optional ");
      return [name.getText(), questionToken && !isMarked ? optional(shape) : shape];
    });
    return { text: "object", parts: Object.fromEntries(parts) };
  }

  #type(node: ts.TypeNode): Shape {
    if (ts.isTypeLiteralNode(node)) return this.#members(node.members);
    if (ts.isUnionTypeNode(node)) return this.#union(node.types);
    if (ts.isIntersectionTypeNode(node)) return merge(node.types.map((type) => this.#type(type)));
    if (ts.isParenthesizedTypeNode(node) || ts.isNamedTupleMember(node))
      return this.#type(node.type);
    if (ts.isTypeOperatorNode(node) && node.operator === ts.SyntaxKind.ReadonlyKeyword)
      return this.#type(node.type);
    if (ts.isArrayTypeNode(node))
      return { text: "array", parts: { "[]": this.#type(node.elementType) } };
    if (ts.isTupleTypeNode(node)) {
      const labels = node.elements.map((item) =>
        ts.isNamedTupleMember(item) ? item.name.text : "_",
      );
      return { text: `tuple of ${labels.join(", ")}`, parts: this.#numbered(node.elements) };
    }
    if (ts.isTypeReferenceNode(node) || ts.isExpressionWithTypeArguments(node)) {
      const name = (ts.isTypeReferenceNode(node) ? node.typeName : node.expression).getText();
      const declaration = this.#find(node.getSourceFile().fileName, name);
      if (declaration !== undefined) return this.#declared(declaration);
      return { text: name, parts: this.#numbered(node.typeArguments ?? []) };
    }
    return { text: node.getText().replace(/\s+/g, " ") };
  }

  #numbered(types: readonly ts.TypeNode[]): Record<string, Shape> {
    return Object.fromEntries(types.map((type, at) => [`[${at}]`, this.#type(type)]));
  }

  #union(types: readonly ts.TypeNode[]): Shape {
    const defined = types.filter(({ kind }) => kind !== ts.SyntaxKind.UndefinedKeyword);
    const shapes = defined.map((type) => this.#type(type));
    const nameOf = ({ text, parts }: Shape): string => parts?.["kind"]?.text ?? text;
    const areNamesUnique = new Set(shapes.map(nameOf)).size === shapes.length;
    const parts = shapes.map((one, at) => [choice(areNamesUnique ? nameOf(one) : at), one]);
    const shape =
      shapes.length === 1
        ? (shapes[0] as Shape)
        : { text: "union", parts: Object.fromEntries(parts) };
    return defined.length < types.length ? optional(shape) : shape;
  }
}

function merge(shapes: readonly Shape[]): Shape {
  const texts = new Set(shapes.map(({ text }) => text));
  return {
    text: [...texts].join(" & "),
    parts: Object.assign({}, ...shapes.map(({ parts }) => parts)),
  };
}
