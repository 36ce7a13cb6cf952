import { placeOf } from "./file-kind.ts";
import { type Repository, resolveImport, type SourceModule } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

/** The layers within folders, lowest first. A layer lists files, and folders that end in "/". */
export type Layers = Readonly<Record<string, readonly (readonly string[])[]>>;

/**
 * The layers of this repository. Every subfolder must be in a layer. The files beside them that are not listed, such as
 * entry points, lie above all layers.
 */
export const layers: Layers = {
  "packages/cli/src/": [
    ["environment.ts", "error-pages.ts", "errors.ts", "exit.ts", "version.ts"],
    ["config/"],
    ["output/"],
    ["network/"],
    ["terminal/", "inspector/"],
    ["commands/"],
  ],
  "packages/groups/src/": [
    ["raft/"],
    ["machine/"],
    ["storage/", "config.ts", "group-key.ts", "groups.ts", "problems.ts", "version.ts", "wire.ts"],
    ["peers/"],
    ["snapshots/"],
    ["replica/"],
    ["client/"],
    ["member/"],
    ["backup/"],
  ],
  "packages/store/src/": [
    ["engine/", "config.ts", "version.ts"],
    ["client/"],
    ["collections/", "items/"],
    ["jobs/"],
    ["replay/"],
    ["outbox/"],
    ["server/"],
  ],
  "packages/store/src/replay/": [["event-log/", "consumer-groups/", "recorder/"], ["view/"]],
  "packages/store/src/jobs/": [
    [
      "queue/",
      "schedule/",
      "config.ts",
      "error-chain.ts",
      "error-stack.ts",
      "failure.ts",
      "idempotency-key.ts",
      "problems.ts",
      "spans.ts",
    ],
    ["worker/", "workflow/", "thread/", "metrics.ts"],
  ],
  "packages/store/src/jobs/queue/operations/": [
    ["limits.ts"],
    ["records/", "extension.ts"],
    ["reads/"],
    ["transitions/"],
  ],
  "packages/streams/src/": [
    ["config.ts", "diagnostics.ts", "problems.ts", "version.ts", "wire.ts", "wire.test.ts"],
    ["structures/", "losses/"],
    // Topics and presence are a product of their own, which needs nothing of the streams above it.
    ["topics/", "presence/"],
    ["define-stream.ts"],
    ["items/", "peers/"],
    ["environment/"],
    ["producer/", "consumer/"],
    ["work/"],
  ],
};

const rule = "layers";
const tableFile = "tooling/tidy/src/layers.ts";

/** A file imports only from its own layer and from those below it. That includes types, `import()` and tests. */
export function importsPointDown(table: Layers): Rule {
  return (repository) =>
    Object.entries(table).flatMap(([root, listed]) => {
      const places = listed.map((layer) => layer.map((place) => root + place));
      const modules = [...repository.modules.values()].filter(({ path }) => path.startsWith(root));
      return [
        ...faultsOfTable(root, places.flat(), modules),
        ...modules.flatMap((module) => [...upwardImports(repository, module, root, places)]),
      ];
    });
}

function* upwardImports(
  repository: Repository,
  module: SourceModule,
  root: string,
  places: Layers[string],
): Generator<Violation> {
  const heightOf = (path: string): number => {
    const height = places.findIndex((layer) => placeOf(path, layer) !== undefined);
    return height < 0 ? places.length : height;
  };
  const isAbove = (path: string): boolean =>
    path.startsWith(root) && heightOf(path) > heightOf(module.path);
  for (const { specifier, line } of module.imports) {
    if (!targetsOf(repository, module, specifier).some(isAbove)) continue;
    const problem = `'${specifier}' lies in a higher layer of ${root}`;
    const fix = "move what both need down, or let the higher layer implement an interface";
    yield { rule, file: module.path, line, problem, fix };
  }
}

/** The files that an import may lead to: by a path, by a private name such as `#threads`, or by the package's own name. */
export function targetsOf(
  { packages }: Repository,
  module: SourceModule,
  specifier: string,
): string[] {
  if (specifier.startsWith(".")) return [resolveImport(module, specifier)];
  const own = [...packages.values()].find(({ folder }) => folder === module.folder);
  if (own === undefined) return [];
  const { name, imports, exports } = own.manifest;
  const conditions = imports?.[specifier] ?? exports?.[specifier.replace(name, ".")];
  const paths = JSON.stringify(conditions ?? {}).match(/(?<="\.)\/src\/[^"]+/g) ?? [];
  return paths.map((path) => own.folder + path);
}

/** A folder that is added or renamed must not escape the rule. */
function* faultsOfTable(
  root: string,
  places: readonly string[],
  modules: readonly SourceModule[],
): Generator<Violation> {
  const used = new Set(modules.map(({ path }) => placeOf(path, places)));
  for (const place of places.filter((one) => !used.has(one))) {
    const fix = "name the file or the folder that its code moved to";
    yield { rule, file: tableFile, line: 1, problem: `'${place}' does not exist`, fix };
  }
  for (const { path } of modules) {
    if (!path.includes("/", root.length) || placeOf(path, places) !== undefined) continue;
    const fix = `move it into a layer, or list its folder in ${tableFile}`;
    yield { rule, file: path, line: 1, problem: `it is in no layer of ${root}`, fix };
  }
}
