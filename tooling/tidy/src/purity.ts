import ts from "typescript";
import { lineOf, type SourceModule, visit } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const pureFix = "make it an input of the pure code, or an effect that its caller performs";
const portFix = "ask the Clock or Random port; only adapters touch the real ones";

const impureNames = new Set([
  ...["Promise", "Date", "performance", "crypto", "process", "console", "globalThis", "fetch"],
  ...["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "structuredClone"],
]);
const realTimeCalls = new Set([
  ...["setTimeout", "setInterval", "setImmediate", "Date.now", "performance.now"],
  ...["AbortSignal.timeout", "Math.random"],
]);

/** Pure code names nothing that waits, varies or acts, not even in its types. */
export const pureCode: Rule = ({ modules }) => {
  const found: Violation[] = [];
  for (const module of modules.values()) {
    if (module.kind !== "pure") continue;
    for (const { node, name } of impurities(module)) {
      found.push(useOf(name, node, module, "pure-code", pureFix));
    }
  }
  return found;
};

/** Real time and randomness come in through ports: only adapters name the real ones. */
export const portedTime: Rule = ({ modules }) => {
  const found: Violation[] = [];
  for (const module of modules.values()) {
    if (module.kind !== "source") continue;
    const report = (node: ts.Node, name: string): void => {
      found.push(useOf(name, node, module, "ported-time", portFix));
    };
    visit(module.ast, (node) => {
      for (const name of realTimeCalls) if (isCallOf(node, name)) report(node, name);
      if (ts.isNewExpression(node) && node.expression.getText() === "Date") {
        if ((node.arguments ?? []).length === 0) report(node, "new Date()");
      }
    });
  }
  return found;
};

/** A use of something that waits, varies or acts. */
export interface Impurity {
  readonly node: ts.Node;
  readonly name: string;
  /** True where only a type names it: gone at run time. */
  readonly inType: boolean;
}

/** All that a module names that waits, varies or acts. */
export function impurities({ ast }: SourceModule): Impurity[] {
  const found: Impurity[] = [];
  visit(ast, (node) => {
    const name = impurityOf(node);
    if (name !== undefined) found.push({ node, name, inType: isTypeName(node) });
  });
  return found;
}

function impurityOf(node: ts.Node): string | undefined {
  if (node.kind === ts.SyntaxKind.AsyncKeyword) return "async";
  if (ts.isAwaitExpression(node)) return "await";
  if (ts.isForOfStatement(node) && node.awaitModifier) return "for await";
  if (isCallOf(node, "Math.random")) return "Math.random";
  if (!ts.isIdentifier(node) || !impureNames.has(node.text)) return undefined;
  // A date is plain data. Only its class can read the clock.
  if (node.text === "Date" && ts.isTypeReferenceNode(node.parent)) return undefined;
  return isReference(node) ? node.text : undefined;
}

function isTypeName({ parent }: ts.Node): boolean {
  return ts.isTypeReferenceNode(parent) || ts.isQualifiedName(parent) || ts.isTypeQueryNode(parent);
}

function useOf(
  name: string,
  node: ts.Node,
  { path, ast }: SourceModule,
  rule: string,
  fix: string,
): Violation {
  return { rule, file: path, line: lineOf(ast, node), problem: `'${name}' is used`, fix };
}

/** True if an identifier refers to a value or type, and is not the name of a property. */
function isReference(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.name !== node;
  if (ts.isQualifiedName(parent)) return parent.right !== node;
  const named =
    ts.isPropertyAssignment(parent) ||
    ts.isPropertySignature(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isMethodSignature(parent) ||
    ts.isAccessor(parent);
  return !(named && parent.name === node);
}

function isCallOf(node: ts.Node, name: string): boolean {
  if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node)) return false;
  if (node.getText() !== name) return false;
  return ts.isPropertyAccessExpression(node) || isReference(node);
}
