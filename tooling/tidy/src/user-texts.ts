import ts from "typescript";
import { type Repository, type SourceModule, visit } from "./repository.ts";

const isTest = /(^|\/)(test|conformance)\/|\.test\.tsx?$/;

/**
 * The messages of all errors that packages throw, a line each under the name of its package, with the
 * code of the error where it has one. Values in them are shown as in the source: `{name}`.
 */
export function errorPage({ modules }: Repository): string {
  const byPackage = new Map<string, Set<string>>();
  for (const { path, folder = "", ast } of modules.values()) {
    if (!path.startsWith("packages/") || isTest.test(path)) continue;
    visit(ast, (node) => {
      for (const line of errorLines(node)) addTo(byPackage, folder, line);
    });
  }
  return pageOf(byPackage);
}

function errorLines(node: ts.Node): string[] {
  if (!ts.isNewExpression(node) && !ts.isCallExpression(node)) return [];
  const [first, second] = node.arguments ?? [];
  if (first === undefined) return [];
  if (second !== undefined && ts.isStringLiteral(first) && /^[A-Z][A-Z_]{4,}$/.test(first.text)) {
    return wordings(second).map((words) => `${first.text}  ${words}`);
  }
  const name = node.expression.getText();
  if (!/^(Range|Type|Syntax|InvalidArgument)?Error$/.test(name)) return [];
  return wordings(first);
}

/** The folders of texts that the inspector shows: its own, and the problems of a network. */
const shown = /^(?:apps\/inspector\/src|packages\/operations\/src(?=\/health))\/(.+)\//;

/** The texts of the inspector, a line each under the name of the folder that shows them. */
export function inspectorPage({ modules }: Repository): string {
  const byFolder = new Map<string, Set<string>>();
  for (const module of modules.values()) {
    const folder = shown.exec(module.path)?.[1];
    if (folder === undefined || isTest.test(module.path)) continue;
    for (const line of screenLines(module)) addTo(byFolder, folder, line);
  }
  return pageOf(byFolder);
}

/** Attributes that no person reads. */
const silentAttributes =
  /^(class|d|id|href|viewBox|preserveAspectRatio|points|transform|style|type)$/;

function screenLines({ ast }: SourceModule): string[] {
  const lines: string[] = [];
  const see = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) || ts.isTypeNode(node)) return;
    if (ts.isJsxAttribute(node) && silentAttributes.test(node.name.getText())) return;
    if (ts.isJsxElement(node) && node.children.some((child) => isWords(child))) {
      lines.push(oneLine(node.children.map(textOfChild).join("")));
      for (const child of node.children) if (!ts.isJsxText(child)) ts.forEachChild(child, see);
      return;
    }
    const isText = ts.isStringLiteral(node) || ts.isTemplateExpression(node);
    if (isText || ts.isNoSubstitutionTemplateLiteral(node)) {
      lines.push(
        ...wordings(node).filter((words) => /^[A-Z][a-z]+( |$)|[a-z],? [a-z]/.test(words)),
      );
      return;
    }
    ts.forEachChild(node, see);
  };
  see(ast);
  return lines;
}

const isWords = (node: ts.Node): boolean => ts.isJsxText(node) && /\w/.test(node.text);

function textOfChild(node: ts.JsxChild): string {
  if (ts.isJsxText(node)) return node.text;
  if (ts.isJsxElement(node)) return node.children.map(textOfChild).join("");
  if (!ts.isJsxExpression(node) || node.expression === undefined) return "";
  return ts.isStringLiteral(node.expression) ? node.expression.text : "{…}";
}

/** The texts that an expression may become: one, or those of both sides of a condition. */
function wordings(node: ts.Expression): string[] {
  if (ts.isStringLiteral(node) || ts.isNoSubstitutionTemplateLiteral(node)) return [node.text];
  if (ts.isParenthesizedExpression(node)) return wordings(node.expression);
  if (ts.isTemplateExpression(node)) {
    const spans = node.templateSpans.map(
      ({ expression, literal }) => `{${oneLine(expression.getText())}}${literal.text}`,
    );
    return [node.head.text + spans.join("")];
  }
  if (ts.isConditionalExpression(node)) {
    return [...wordings(node.whenTrue), ...wordings(node.whenFalse)];
  }
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken) {
    return wordings(node.left).flatMap((left) => wordings(node.right).map((right) => left + right));
  }
  const value = ts.isIdentifier(node) ? constantOf(node) : undefined;
  if (value !== undefined) return wordings(value);
  return [`{${oneLine(node.getText())}}`];
}

/** The value that a constant of a block around was given. */
function constantOf({ text, parent }: ts.Identifier): ts.Expression | undefined {
  for (let at = parent; at !== undefined; at = at.parent) {
    if (!ts.isBlock(at) && !ts.isSourceFile(at)) continue;
    for (const statement of at.statements) {
      if (!ts.isVariableStatement(statement)) continue;
      const { declarations } = statement.declarationList;
      const found = declarations.find(({ name }) => ts.isIdentifier(name) && name.text === text);
      if (found !== undefined) return found.initializer;
    }
  }
  return undefined;
}

const oneLine = (text: string): string => text.trim().replace(/\s*\n\s*/g, " ");

function addTo(groups: Map<string, Set<string>>, group: string, text: string): void {
  const line = oneLine(text);
  if (!/[a-z]{2}/.test(line.replace(/^[A-Z_]+ {2}|\{[^}]*\}/g, ""))) return; // values alone
  const lines = groups.get(group) ?? new Set();
  groups.set(group, lines.add(line));
}

function pageOf(groups: ReadonlyMap<string, ReadonlySet<string>>): string {
  const sections = [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, lines]) => `${name}\n\n${[...lines].sort().join("\n")}\n`);
  return sections.join("\n\n");
}
