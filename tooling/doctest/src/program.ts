// Turns an example into a module that can be type-checked and run. An example shows only what a user would write, so
// the names that it uses without declaring them are supplied here.
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import ts from "typescript";
import type { Example } from "./examples.ts";

/**
 * The source of a module that runs `example`. These names are supplied if the example needs them, in this order of
 * precedence: `node`, a running data node; the entries of the example's context (see `context.ts`); `z` from zod; and
 * the exports of `mosaik` and of the package that the example documents. That node and the variables at the top level
 * of the example are passed to `closeLater`.
 */
export async function programOf(example: Example): Promise<string> {
  const source = ts.createSourceFile("example.ts", example.code, ts.ScriptTarget.Latest, true);
  const missing = undeclaredNames(source);
  const take = (names: readonly string[]): string[] => names.filter((name) => missing.delete(name));
  const [, packageName, folder] =
    /^packages\/([^/]+)\/(?:src\/(?:(?:work|replay)\/)?([^/]+)\/)?/.exec(example.file) ?? [];
  const contextFile = [
    `${folder}.ts`,
    packageName ? `${packageName}.ts` : `${basename(example.file, ".md")}.page.ts`,
  ].find((file) => existsSync(join(import.meta.dirname, "context", file)));

  const imports = ['import { closeLater } from "../../src/left-open.ts";'];
  const setup: string[] = [];
  const entries = take(await contextNames(contextFile));
  const needsNode = missing.delete("node") || entries.length > 0;
  if (needsNode) {
    imports.push('import { startNode } from "../../src/context.ts";');
    setup.push("const node = await startNode(); closeLater(node);");
  }
  if (entries.length > 0)
    imports.push(`import { context } from "../../src/context/${contextFile}";`);
  for (const name of entries) {
    const entry = `(context.${name} as (started: typeof node) => ReturnType<typeof context.${name}>)`;
    setup.push(`const ${name} = await ${entry}(node);`);
  }
  if (missing.delete("z")) imports.push('import { z } from "zod";');
  for (const from of ["mosaik", ...entryPointsOf(packageName, folder)]) {
    const names = take(Object.keys(await import(from)));
    if (names.length > 0) imports.push(`import { ${names.join(", ")} } from "${from}";`);
  }

  // Everything that is added stands on the first line, so that errors have the line numbers of the example.
  const code = withCloseLater(source);
  if (!needsNode) return `${imports.join(" ")}${code}\n`;
  const own = source.statements.filter(ts.isImportDeclaration);
  const body = own.reduce((rest, each) => rest.replace(each.getText(), ""), code);
  const head = [...imports, ...own.map((each) => each.getText().replaceAll("\n", " ")), ...setup];
  return `${head.join(" ")} {${body.replaceAll(/^export /gm, "")}\n}\n`;
}

/** The text of a module, with a call of `closeLater` after each declaration of a variable at its top level. */
function withCloseLater(source: ts.SourceFile): string {
  let code = source.text;
  for (const { declarationList, end } of source.statements
    .filter(ts.isVariableStatement)
    .reverse()) {
    const calls = declarationList.declarations
      .filter(({ name, initializer }) => ts.isIdentifier(name) && initializer !== undefined)
      .map(({ name }) => ` closeLater(${name.getText()});`);
    code = code.slice(0, end) + calls.join("") + code.slice(end);
  }
  return code;
}

/** The entry points that may export what a folder of a package declares: its own, and the package's main one. */
function entryPointsOf(packageName: string | undefined, folder: string | undefined): string[] {
  if (packageName === undefined) return [];
  const manifest = join(import.meta.dirname, "../../../packages", packageName, "package.json");
  const { name, exports }: { name: string; exports: object } = JSON.parse(
    readFileSync(manifest, "utf8"),
  );
  return [`./${folder}`, "."].filter((path) => path in exports).map((path) => name + path.slice(1));
}

async function contextNames(file: string | undefined): Promise<string[]> {
  if (file === undefined) return [];
  const path = join(import.meta.dirname, "context", file);
  const { context }: { context: object } = await import(pathToFileURL(path).href);
  return Object.keys(context);
}

/** The identifiers that a module reads and declares nowhere. Scopes are ignored, which is precise enough here. */
function undeclaredNames(source: ts.SourceFile): Set<string> {
  const read = new Set<string>();
  const declared = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) {
      const parent: ts.Node & { name?: ts.Node; propertyName?: ts.Node } = node.parent;
      const isName = parent.name === node || parent.propertyName === node;
      if (!isName || ts.isShorthandPropertyAssignment(parent)) read.add(node.text);
      else if (parent.name === node && isBinding(parent)) declared.add(node.text);
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return new Set([...read].filter((name) => !declared.has(name)));
}

function isBinding(node: ts.Node): boolean {
  return (
    ts.isVariableDeclaration(node) ||
    ts.isBindingElement(node) ||
    ts.isParameter(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isImportSpecifier(node) ||
    ts.isImportClause(node) ||
    ts.isNamespaceImport(node)
  );
}
