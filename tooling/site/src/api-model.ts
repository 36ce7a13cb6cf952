import {
  DeclarationReflection,
  makeRecursiveVisitor,
  type ProjectReflection,
  type Reflection,
  ReflectionKind,
  type SignatureReflection,
  type SomeType,
} from "typedoc";
import { pageOfEntryPoint, type Task, taskOf, tasks } from "./api-tasks.ts";
import { slugify } from "./markdown.ts";

/** A heading of the reference, with the declaration that is described below it. */
interface Section {
  readonly title: string;
  readonly declaration: DeclarationReflection;
  readonly isMember: boolean;
}

export type Page = { readonly url: string; readonly model: DeclarationReflection } & (
  | { readonly task: Task; readonly sections: readonly Section[] }
  | { readonly entryPoint: string; readonly exports: readonly DeclarationReflection[] }
);

export interface Api {
  readonly pages: readonly Page[];
  /** The address of each page and declaration, relative to `api/`. */
  readonly urls: ReadonlyMap<Reflection, string>;
  /** The declarations by names such as `Queue` and `Queue.add`. */
  readonly byName: ReadonlyMap<string, Reflection>;
  /** The first entry point that exports a declaration. Types that only appear in signatures have none. */
  readonly exportedBy: ReadonlyMap<Reflection, string>;
}

/**
 * Distributes the declarations of a project over the pages of the reference.
 *
 * @param entryPoints - the name of each entry point, by its source file.
 * @param internalNames - the names behind `/internal`.
 */
export function arrange(
  project: ProjectReflection,
  entryPoints: ReadonlyMap<string, string>,
  internalNames: ReadonlySet<string>,
): Api {
  const pages: Page[] = [];
  const exportedBy = new Map<DeclarationReflection, string>();
  for (const [file, entryPoint] of entryPoints) {
    const model = project.children?.find((module) => fileOf(module) === file);
    if (model === undefined) throw new Error(`TypeDoc made no module of ${file}`);
    const exports = (model.children ?? [])
      .filter((child) => !child.kindOf(ReflectionKind.Module))
      .map((child) => (child.isReference() ? child.getTargetReflectionDeep() : child))
      .filter((child) => child.isDeclaration());
    for (const each of exports) if (!exportedBy.has(each)) exportedBy.set(each, entryPoint);
    pages.push({ url: `${pageOfEntryPoint(entryPoint)}.md`, model, entryPoint, exports });
  }

  // Applications do not construct a class that they cannot import, and its constructor takes internal types.
  const membersOf = (owner: DeclarationReflection): DeclarationReflection[] =>
    (owner.children ?? fieldsOf(owner.type)).filter(
      (member) => exportedBy.has(owner) || !member.kindOf(ReflectionKind.Constructor),
    );
  // The loop also visits what it adds, so it finds nested options too. It stops at a type with methods
  // that nobody can import, because the internals of a package lie behind such a type.
  const shown = new Set(exportedBy.keys());
  for (const owner of shown) {
    if (!exportedBy.has(owner) && hasMethods(owner)) continue;
    for (const each of [owner, ...membersOf(owner)]) addTypesOf(each, shown);
  }
  // Of the internal types, only plain data that a public signature mentions is shown.
  for (const each of shown) {
    if (!exportedBy.has(each) && internalNames.has(each.name) && hasMethods(each))
      shown.delete(each);
  }

  const order = [...entryPoints.values()];
  const rankOf = (each: DeclarationReflection): number => {
    const entryPoint = exportedBy.get(each);
    const rank = entryPoint === undefined ? order.length : order.indexOf(entryPoint);
    if (each.kindOf(ReflectionKind.Function)) return 3 * rank;
    return 3 * rank + (hasMethods(each) ? 1 : 2);
  };
  // The class with the most members is usually the subject of its page, such as Queue.
  const sizeOf = (each: DeclarationReflection): number =>
    hasMethods(each) ? membersOf(each).length : 0;
  const sorted = [...shown].sort(
    (a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a) || a.name.localeCompare(b.name),
  );
  const byTask = Map.groupBy(sorted, taskOfDeclaration);
  const urls = new Map<Reflection, string>();
  const byName = new Map<string, Reflection>();
  for (const task of tasks) {
    const url = `${task.page}.md`;
    const sections = (byTask.get(task) ?? []).flatMap((owner) => [
      { title: titleOf(owner), declaration: owner, isMember: false },
      ...membersOf(owner).map((declaration) => ({
        title: titleOf(declaration, owner),
        declaration,
        isMember: true,
      })),
    ]);
    if (sections.length === 0) {
      throw new Error(
        `the page "${task.title}" of the API reference is empty: correct its pattern ${task.files} in api-tasks.ts`,
      );
    }
    // Headings with the same anchor are numbered, as VitePress numbers them.
    const counts = new Map<string, number>();
    for (const { title, declaration } of sections) {
      const name = title.replace("()", "");
      byName.set(name, declaration);
      // A docstring may also name a member by the base type that declares it.
      const inherited = declaration.inheritedFrom?.name;
      if (inherited !== undefined && !byName.has(inherited)) byName.set(inherited, declaration);
      const slug = slugify(title);
      const count = counts.get(slug) ?? 0;
      counts.set(slug, count + 1);
      for (const each of [declaration, ...signaturesOf(declaration)]) {
        urls.set(each, `${url}#${slug}${count === 0 ? "" : `-${count}`}`);
      }
    }
    const model = new DeclarationReflection(task.title, ReflectionKind.Module, project);
    pages.push({ url, model, task, sections });
  }
  for (const { model, url } of pages) urls.set(model, url);
  return { pages, urls, byName, exportedBy };
}

export function taskOfDeclaration(declaration: DeclarationReflection): Task {
  return taskOf(fileOf(declaration).replace(/^.*\/packages\//, ""));
}

/** The signatures of a function, a method or a getter. */
export function signaturesOf({
  signatures = [],
  getSignature,
}: DeclarationReflection): SignatureReflection[] {
  if (getSignature !== undefined) return [getSignature];
  return signatures;
}

function hasMethods({ children = [] }: DeclarationReflection): boolean {
  return children.some(({ signatures }) => signatures !== undefined);
}

function fileOf({ sources }: DeclarationReflection): string {
  return sources?.[0]?.fullFileName ?? "";
}

function titleOf(declaration: DeclarationReflection, owner?: DeclarationReflection): string {
  if (declaration.kindOf(ReflectionKind.Constructor)) return `new ${owner?.name}()`;
  const { name } = declaration;
  if (name.startsWith("[")) return `${owner?.name}[Symbol.${name.slice(1)}`;
  const path = owner === undefined ? name : `${owner.name}.${name}`;
  return declaration.kindOf(ReflectionKind.FunctionOrMethod) ? `${path}()` : path;
}

/** The fields of an object type that is written out, alone or in an intersection. */
function fieldsOf(type: SomeType | undefined): DeclarationReflection[] {
  if (type?.type === "intersection") return type.types.flatMap(fieldsOf);
  return type?.type === "reflection" ? (type.declaration.children ?? []) : [];
}

/** Adds the named types that the type and the signatures of a declaration mention. */
function addTypesOf(declaration: DeclarationReflection, found: Set<DeclarationReflection>): void {
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => {
      const isNamed = reflection?.parent?.kindOf(ReflectionKind.Module);
      if (isNamed && reflection?.isDeclaration()) found.add(reflection);
    },
    reflection: ({ declaration: literal }) => {
      for (const each of [literal, ...(literal.children ?? [])]) addTypesOf(each, found);
    },
  });
  declaration.type?.visit(visitor);
  for (const signature of signaturesOf(declaration)) {
    for (const { type } of [signature, ...(signature.parameters ?? [])]) type?.visit(visitor);
  }
}
