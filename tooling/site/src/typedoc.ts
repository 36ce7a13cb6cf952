import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Application, type PageDefinition, PageKind, type ProjectReflection } from "typedoc";
import { MarkdownTheme, ModuleRouter } from "typedoc-plugin-markdown";
import type ts from "typescript";
import { type Api, arrange } from "./api-model.ts";
import { renderPage } from "./api-pages.ts";
import { entryPoints } from "./api-tasks.ts";

/**
 * Writes the API reference into `folder` as Markdown. TypeDoc reads the types and docstrings and resolves the links.
 * A router and a theme make one page for each task, where TypeDoc would make one for each name.
 */
export async function writeApi(root: string, folder: string): Promise<void> {
  const files = new Map(entryPoints.map((name) => [sourceOf(root, name), name]));
  const options = {
    plugin: ["typedoc-plugin-markdown", "typedoc-plugin-missing-exports"].map((name) =>
      fileURLToPath(import.meta.resolve(name)),
    ),
    entryPoints: [...files.keys()],
    tsconfig: join(import.meta.dirname, "..", "tsconfig.json"),
    out: folder,
    readme: "none",
    logLevel: "Error" as const, // it warns of every field that the members of a union share
    skipErrorChecking: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    disableGit: true,
    sourceLinkTemplate: "{path}",
    sort: ["source-order" as const],
    router: "tasks",
    theme: "tasks",
    publicPath: "/api",
    expandObjects: true,
    expandParameters: true,
  };
  const app = await Application.bootstrapWithPlugins(options);
  const compilerOptions = app.options.getCompilerOptions(app.logger);
  app.options.setCompilerOptions([...files.keys()], compilerOptions, undefined);
  const modules = app.getEntryPoints();
  if (modules?.[0] === undefined) throw new Error("TypeDoc could not read the packages");
  const project = app.converter.convert(modules);
  const { program } = modules[0];
  const internalNames = exportsOf(program, /\/packages\/\w+\/src\/internal\.ts$/);
  const knownNames = exportsOf(program, /\/packages\/\w+\/src\/.*\b(index|internal)\.ts$/);
  defineLayout(app, arrange(project, files, internalNames), knownNames);
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error("TypeDoc could not write the API reference");
}

function defineLayout(app: Application, api: Api, knownNames: ReadonlySet<string>): void {
  class Router extends ModuleRouter {
    override buildPages(_project: ProjectReflection): PageDefinition[] {
      for (const [reflection, url] of api.urls) this.fullUrls.set(reflection, url);
      return api.pages.map(({ url, model }) => ({ url, model, kind: PageKind.Reflection }));
    }
  }
  class Theme extends MarkdownTheme {
    override getNavigation = () => [];
    override render(event: Parameters<MarkdownTheme["getRenderContext"]>[0]): string {
      const page = api.pages.find(({ url }) => url === event.url);
      return page === undefined
        ? ""
        : renderPage({ theme: this.getRenderContext(event), api, knownNames }, page);
    }
  }
  app.renderer.defineRouter("tasks", Router);
  app.renderer.defineTheme("tasks", Theme);
}

/** The names that the files with matching paths export. */
function exportsOf(program: ts.Program, paths: RegExp): Set<string> {
  const checker = program.getTypeChecker();
  const modules = program
    .getSourceFiles()
    .filter(({ fileName }) => paths.test(fileName))
    .flatMap((file) => checker.getSymbolAtLocation(file) ?? []);
  return new Set(
    modules.flatMap((each) => checker.getExportsOfModule(each)).map(({ name }) => name),
  );
}

/** The source file of an entry point such as `mosaik/testing`, with forward slashes as TypeDoc writes it. */
function sourceOf(root: string, entryPoint: string): string {
  const [name = "", ...path] = entryPoint.replace("@mosaik/", "").split("/");
  const folder = join(root, "packages", name);
  const { exports } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return join(folder, exports[[".", ...path].join("/")]["mosaik-source"]).replaceAll("\\", "/");
}
