import ts from "typescript";
import {
  exportedNames,
  lineOf,
  type PackageFolder,
  type Repository,
  resolveImport,
  type SourceModule,
} from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const rule = "documented";
const fix = "say in a doc comment what it does: units, limits, order, codes that it throws";

/** Every export of a package, and every public method of an export, has a doc comment where it is declared. */
export const documented: Rule = (repository) => {
  const found = new Map<string, Violation>();
  for (const own of repository.packages.values()) {
    if (!own.folder.startsWith("packages/")) continue;
    for (const entry of entriesOf(repository, own)) {
      for (const violation of checkExports(repository, entry, undefined, new Set())) {
        found.set(`${violation.file}:${violation.line}`, violation);
      }
    }
  }
  return [...found.values()];
};

/** The modules that a package's exports lead to in its sources. */
function entriesOf(repository: Repository, { folder, manifest }: PackageFolder): SourceModule[] {
  const paths = JSON.stringify(manifest.exports ?? {}).match(/"\.\/src\/[^"]+\.ts"/g) ?? [];
  return paths.flatMap((quoted) => {
    const module = repository.modules.get(`${folder}/${quoted.slice(3, -1)}`);
    return module === undefined ? [] : [module];
  });
}

/** The exported declarations of a module, of the given names only, that have no doc comment. */
function checkExports(
  repository: Repository,
  module: SourceModule,
  names: ReadonlySet<string> | undefined,
  seen: Set<string>,
): Violation[] {
  const key = `${module.path} ${names === undefined ? "*" : [...names].join()}`;
  if (seen.has(key)) return [];
  seen.add(key);
  const found: Violation[] = [];
  for (const statement of module.ast.statements) {
    if (ts.isExportDeclaration(statement)) {
      found.push(...followExport(repository, module, statement, names, seen));
    } else {
      const declared = exportedNames(statement).filter(
        (name) => names === undefined || names.has(name),
      );
      if (declared.length === 0) continue;
      found.push(...checkMethods(module, statement));
      found.push(...followBaseClass(repository, module, statement, seen));
      if (hasDocComment(module.ast, statement)) continue;
      if (isLaterOverload(module.ast, statement)) continue;
      const line = lineOf(module.ast, statement);
      const problem = `'${declared.join("', '")}' is exported and not documented`;
      found.push({ rule, file: module.path, line, problem, fix });
    }
  }
  return found;
}

/** The public methods of a class or an interface that have no doc comment on any of their signatures. */
function checkMethods({ ast, path }: SourceModule, statement: ts.Statement): Violation[] {
  if (!ts.isClassDeclaration(statement) && !ts.isInterfaceDeclaration(statement)) return [];
  // The methods of such a class are documented on its interface.
  if (statement.heritageClauses?.some(({ token }) => token === ts.SyntaxKind.ImplementsKeyword))
    return [];
  const members: readonly ts.NamedDeclaration[] = statement.members;
  const overloads = Map.groupBy(members.filter(isPublicMethod), ({ name }) => name?.getText());
  return [...overloads].flatMap(([name, signatures]) => {
    if (signatures.some((signature) => hasDocComment(ast, signature))) return [];
    const problem = `'${statement.name?.text}.${name}' is public and not documented`;
    return [{ rule, file: path, line: lineOf(ast, signatures[0] ?? statement), problem, fix }];
  });
}

/** Methods with computed names, such as `[Symbol.asyncDispose]`, do not count: the language defines them. */
function isPublicMethod(member: ts.NamedDeclaration): boolean {
  if (!ts.isMethodDeclaration(member) && !ts.isMethodSignature(member)) return false;
  const hidden = ts.ModifierFlags.NonPublicAccessibilityModifier | ts.ModifierFlags.Override;
  return ts.isIdentifier(member.name) && (ts.getCombinedModifierFlags(member) & hidden) === 0;
}

/** The methods that an exported class inherits from another file are public too. */
function followBaseClass(
  repository: Repository,
  module: SourceModule,
  statement: ts.Statement,
  seen: Set<string>,
): Violation[] {
  if (!ts.isClassDeclaration(statement)) return [];
  const clause = statement.heritageClauses?.find(
    ({ token }) => token === ts.SyntaxKind.ExtendsKeyword,
  );
  const base = clause?.types[0]?.expression.getText();
  if (base === undefined) return [];
  const from = module.imports.find(({ names }) => names.includes(base));
  const target = from && repository.modules.get(resolveImport(module, from.specifier));
  return target === undefined ? [] : checkExports(repository, target, new Set([base]), seen);
}

function followExport(
  repository: Repository,
  module: SourceModule,
  { exportClause, moduleSpecifier }: ts.ExportDeclaration,
  names: ReadonlySet<string> | undefined,
  seen: Set<string>,
): Violation[] {
  if (moduleSpecifier === undefined || !ts.isStringLiteral(moduleSpecifier)) return [];
  if (!moduleSpecifier.text.startsWith(".")) return []; // another package's, checked there
  const target = repository.modules.get(resolveImport(module, moduleSpecifier.text));
  if (target === undefined) return [];
  if (exportClause === undefined) return checkExports(repository, target, names, seen);
  if (!ts.isNamedExports(exportClause)) return checkExports(repository, target, undefined, seen);
  const wanted = exportClause.elements.filter(({ name }) => names?.has(name.text) ?? true);
  const taken = new Set(wanted.map(({ propertyName, name }) => (propertyName ?? name).text));
  return checkExports(repository, target, taken, seen);
}

function hasDocComment(ast: ts.SourceFile, node: ts.Node): boolean {
  const comments = ts.getLeadingCommentRanges(ast.text, node.getFullStart()) ?? [];
  return comments.some(({ pos }) => ast.text.startsWith("/**", pos));
}

/** True for all signatures of an overloaded function but the first, which has the comment. */
function isLaterOverload(ast: ts.SourceFile, statement: ts.Statement): boolean {
  if (!ts.isFunctionDeclaration(statement)) return false;
  const first = ast.statements.find(
    (other) => ts.isFunctionDeclaration(other) && other.name?.text === statement.name?.text,
  );
  return first !== statement;
}
