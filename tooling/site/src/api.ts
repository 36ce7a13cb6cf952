import { existsSync, globSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";

/** The pages with all exported names of packages, made from their types and doc comments, by package. */
export function apiOf(root: string, packages: readonly string[]): Map<string, string> {
  const entries = new Map(packages.map((name) => [name, entriesOf(join(root, "packages", name))]));
  const options: ts.CompilerOptions = {
    allowImportingTsExtensions: true,
    customConditions: ["mosaik-source"],
    module: ts.ModuleKind.NodeNext,
    noEmit: true,
    skipLibCheck: true,
    target: ts.ScriptTarget.ES2024,
  };
  const files = [...entries.values()].flat();
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  const pages = new Map<string, string>();
  for (const [name, paths] of entries) {
    const exports = paths.flatMap((path) => {
      const source = program.getSourceFile(path);
      const symbol = source && checker.getSymbolAtLocation(source);
      return symbol === undefined ? [] : checker.getExportsOfModule(symbol);
    });
    if (exports.length === 0) continue;
    const isOwn = (exported: ts.Symbol): boolean =>
      (original(checker, exported).declarations ?? []).some((declaration) =>
        declaration.getSourceFile().fileName.includes(`/packages/${name}/`),
      );
    const sections = [...new Map(exports.map((exported) => [exported.name, exported])).values()]
      .filter(isOwn) // "mosaik" exports much of the others, too
      .sort((one, other) => one.name.localeCompare(other.name))
      .map((exported) => sectionOf(checker, exported));
    const title = name === "mosaik" ? name : `@mosaik/${name}`;
    pages.set(name, `# Names of ${title}\n\n${sections.join("\n")}`);
  }
  return pages;
}

/** The root entry of a package, or the entries in its folders if it has no root entry, as `@mosaik/adapters` has none. */
function entriesOf(folder: string): string[] {
  const root = join(folder, "src", "index.ts");
  if (existsSync(root)) return [root];
  return globSync("src/*/index.ts", { cwd: folder }).map((path) => join(folder, path));
}

/** The symbol that another one exports again, or itself. */
function original(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
}

function sectionOf(checker: ts.TypeChecker, exported: ts.Symbol): string {
  const symbol = original(checker, exported);
  const text = plain(ts.displayPartsToString(symbol.getDocumentationComment(checker)));
  const tags = symbol.getJsDocTags(checker).flatMap(({ name, text: parts }) => {
    const content = ts.displayPartsToString(parts);
    if (name === "throws") return [`**Throws** ${plain(content)}`];
    return name === "example" ? [content] : [];
  });
  const shapes = (symbol.declarations ?? []).map(shapeOf).filter((shape) => shape !== "");
  const code = shapes.length === 0 ? [] : [`\`\`\`ts\n${shapes.join("\n")}\n\`\`\``];
  return [`## ${exported.name}`, text, ...code, ...tags, ""].join("\n\n");
}

/** A declaration without its implementation. */
function shapeOf(declaration: ts.Declaration): string {
  const text = (node: ts.Node): string => node.getText();
  if (ts.isFunctionDeclaration(declaration)) {
    return declaration.body === undefined || !hasOverloads(declaration)
      ? withoutBody(declaration, declaration.body)
      : "";
  }
  if (ts.isClassDeclaration(declaration)) {
    const members = declaration.members.filter(isPublic).map((member) => {
      const { body, initializer } = member as { body?: ts.Node; initializer?: ts.Node };
      const comment = ts.getJSDocCommentsAndTags(member).map(text);
      return [...comment, withoutBody(member, body ?? initializer)].join("\n  ");
    });
    const head = text(declaration).slice(0, text(declaration).indexOf("{"));
    return `${head}{\n${members.map((member) => `  ${member}`).join("\n")}\n}`;
  }
  if (ts.isVariableDeclaration(declaration)) {
    const type = declaration.type === undefined ? "" : `: ${text(declaration.type)}`;
    return `const ${text(declaration.name)}${type};`;
  }
  return text(declaration);
}

function withoutBody(node: ts.Node, body: ts.Node | undefined): string {
  const text = node.getText();
  if (body === undefined) return text;
  return `${text.slice(0, body.getStart() - node.getStart()).replace(/\s*=?\s*$/, "")};`;
}

function hasOverloads({ parent, name }: ts.FunctionDeclaration): boolean {
  const same = (parent as ts.SourceFile).statements.filter(
    (one) => ts.isFunctionDeclaration(one) && one.name?.text === name?.text,
  );
  return same.length > 1;
}

function isPublic(member: ts.ClassElement): boolean {
  const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;
  const isHidden = (ts.getCombinedModifierFlags(member) & hidden) !== 0;
  return !isHidden && !(member.name !== undefined && ts.isPrivateIdentifier(member.name));
}

/** The text of a comment as Markdown: `{@link Name}` is a name. */
function plain(text: string): string {
  return text.replaceAll(/\{@link ([^}]+)\}/g, "`$1`");
}
