// Works out which texts the string expressions of source files can have, without running them.

import ts from "typescript";

/** Stands for a value that is one word of a command line: it is a number, or has passed `quoteForShell`. */
export const safeValue = "‹value›";
/** Stands for any other value. */
export const rawValue = "‹raw›";

/** A text that a program can build, with placeholders for the values that are only known when it runs. */
export interface SourceText {
  readonly file: string;
  readonly line: number;
  readonly text: string;
}

/** Returns the texts in source files, which are given by their paths. It follows constants and functions among them. */
export function textsOf(sources: ReadonlyMap<string, string>): SourceText[] {
  const options = {
    noLib: true,
    noResolve: true,
    strict: true,
    module: ts.ModuleKind.Preserve,
    types: [],
  };
  const host = { ...ts.createCompilerHost(options, true) };
  host.getSourceFile = (file, version) =>
    ts.createSourceFile(file, sources.get(file) ?? "", version, true);
  const program = ts.createProgram([...sources.keys()], options, host);
  const expansion = new Expansion(program.getTypeChecker());
  const found: SourceText[] = [];
  for (const source of program.getSourceFiles()) {
    const visit = (node: ts.Node): void => {
      if (isWholeText(node) && node.getText().includes("mosaik ")) {
        const line = source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
        for (const text of expansion.of(node)) found.push({ file: source.fileName, line, text });
      }
      ts.forEachChild(node, visit);
    };
    visit(source);
  }
  return found;
}

function isSum(node: ts.Node): node is ts.BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken;
}

/** True for a string expression that is not a part of a sum, in which a command could go on. */
function isWholeText(node: ts.Node): boolean {
  const isText = ts.isStringLiteralLike(node) || ts.isTemplateExpression(node) || isSum(node);
  return (isText && !isSum(node.parent)) || ts.isJsxElement(node);
}

/** Every way to choose one text of each part, joined. */
function combine(parts: readonly (readonly string[])[]): string[] {
  return parts.reduce<string[]>(
    (starts, part) => [...new Set(starts.flatMap((start) => part.map((end) => start + end)))],
    [""],
  );
}

class Expansion {
  readonly #checker: ts.TypeChecker;
  /** The nodes that are being expanded, so that a recursive function ends. */
  readonly #open = new Set<ts.Node>();

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  /** The texts that an expression can have. */
  of(node: ts.Node): string[] {
    if (this.#open.has(node)) return [rawValue];
    this.#open.add(node);
    const texts = this.#ofSyntax(node) ?? this.#ofType(node);
    this.#open.delete(node);
    return texts;
  }

  #ofSyntax(node: ts.Node): string[] | undefined {
    if (ts.isStringLiteralLike(node)) return [node.text];
    if (ts.isJsxText(node)) return [node.text.replaceAll(/\s+/g, " ")];
    if (ts.isParenthesizedExpression(node)) return this.of(node.expression);
    if (ts.isJsxExpression(node)) return node.expression ? this.of(node.expression) : [""];
    if (ts.isJsxElement(node)) {
      // An element within another one is read by itself, and ends the text before it.
      return combine(
        node.children.map((child) =>
          ts.isJsxText(child) || ts.isJsxExpression(child) ? this.of(child) : ["\n"],
        ),
      );
    }
    if (ts.isTemplateExpression(node)) {
      const spans = node.templateSpans.flatMap((s) => [this.of(s.expression), [s.literal.text]]);
      return combine([[node.head.text], ...spans]);
    }
    if (ts.isConditionalExpression(node))
      return [...this.of(node.whenTrue), ...this.of(node.whenFalse)];
    if (ts.isCallExpression(node)) return this.#ofCall(node);
    if (ts.isIdentifier(node)) {
      const value = this.#definitionOf(node);
      return value && this.of(value);
    }
    return isSum(node) ? combine([this.of(node.left), this.of(node.right)]) : undefined;
  }

  #ofCall({ expression: callee, arguments: given }: ts.CallExpression): string[] | undefined {
    if (callee.getText() === "quoteArguments")
      return [given.map((one) => (ts.isStringLiteral(one) ? one.text : safeValue)).join(" ")];
    if (!ts.isPropertyAccessExpression(callee) || callee.name.text !== "join")
      return this.#resultsOf(callee);
    // In `list.map(format).join(" ")`, one element stands for all.
    const list = ts.isIdentifier(callee.expression)
      ? this.#definitionOf(callee.expression)
      : callee.expression;
    if (list === undefined || !ts.isCallExpression(list)) return undefined;
    const [format] = list.arguments;
    return list.expression.getText().endsWith(".map") && format
      ? this.#resultsOf(format)
      : undefined;
  }

  /** The texts that a function can return. */
  #resultsOf(callee: ts.Expression): string[] | undefined {
    if (callee.getText() === "quoteForShell") return [safeValue];
    const code = ts.isIdentifier(callee) ? this.#definitionOf(callee) : callee;
    if (!code || !(ts.isArrowFunction(code) || ts.isFunctionDeclaration(code)) || !code.body)
      return undefined;
    if (!ts.isBlock(code.body)) return this.of(code.body);
    const results: string[] = [];
    const visit = (node: ts.Node): void => {
      if (ts.isReturnStatement(node) && node.expression) results.push(...this.of(node.expression));
      else if (!ts.isFunctionLike(node)) ts.forEachChild(node, visit);
    };
    visit(code.body);
    return results.length > 0 ? results : undefined;
  }

  /** The function, or the value of the constant, that a name stands for. */
  #definitionOf(name: ts.Identifier): ts.Node | undefined {
    const symbol = this.#checker.getSymbolAtLocation(name);
    const isImported = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    const declared = (isImported ? this.#checker.getAliasedSymbol(symbol) : symbol)
      ?.valueDeclaration;
    if (declared === undefined || ts.isFunctionDeclaration(declared)) return declared;
    const isConstant = (ts.getCombinedNodeFlags(declared) & ts.NodeFlags.Const) !== 0;
    return isConstant && ts.isVariableDeclaration(declared) ? declared.initializer : undefined;
  }

  #ofType(node: ts.Node): string[] {
    const type = this.#checker.getTypeAtLocation(node);
    return (type.isUnion() ? type.types : [type]).map((one) => {
      if (one.isStringLiteral()) return one.value;
      return (one.flags & ts.TypeFlags.NumberLike) === 0 ? rawValue : safeValue;
    });
  }
}
