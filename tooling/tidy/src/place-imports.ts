import { packageOf } from "./arrows.ts";
import { placeOf } from "./file-kind.ts";
import {
  adapters,
  choosers,
  isOperation,
  libp2p,
  operationImports,
  pure,
  withEffects,
} from "./places.ts";
import { impurities } from "./purity.ts";
import {
  type ImportLine,
  type Repository,
  resolveImport,
  type SourceModule,
} from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

/** Files import only what their place allows: see the lists in `places.ts`. */
export const placeImports: Rule = (repository) => {
  const found: Violation[] = [];
  for (const module of repository.modules.values()) {
    if (module.kind === "test" || module.kind === "outside") continue;
    for (const line of module.imports) {
      const reason = whyNot(repository, module, line);
      if (reason === undefined) continue;
      found.push({ rule: "place-imports", file: module.path, line: line.line, ...reason });
    }
  }
  return found;
};

/** Entries of the lists in `places.ts` each name a file or folder that exists. */
export const placesExist: Rule = ({ files }) => {
  const paths = [...files.keys()];
  return [...Object.keys(pure), ...withEffects, ...adapters, ...choosers, ...libp2p]
    .filter((place) => !paths.some((path) => placeOf(path, [place]) !== undefined))
    .map((place) => ({
      rule: "places-exist",
      file: "tooling/tidy/src/places.ts",
      line: 1,
      problem: `'${place}' does not exist`,
      fix: "name the files or the folder that its code moved to",
    }));
};

type Reason = Pick<Violation, "problem" | "fix">;

function whyNot(
  repository: Repository,
  module: SourceModule,
  line: ImportLine,
): Reason | undefined {
  const { specifier } = line;
  const { path, kind } = module;
  if (isLibp2p(specifier) && placeOf(path, libp2p) === undefined) {
    const fix = `only ${libp2p.join(" and ")} may: go through the transport port`;
    return { problem: `'${specifier}' is part of libp2p`, fix };
  }
  if (kind === "pure") return line.typeOnly ? undefined : whyNotInPure(repository, module, line);
  if (kind === "adapter" || !isAdapter(repository, module, specifier)) return undefined;
  if (placeOf(path, choosers) !== undefined && !specifier.startsWith("node:")) return undefined;
  return {
    problem: `'${specifier}' is an adapter`,
    fix: "take a port as a parameter, or list this file in tooling/tidy/src/places.ts",
  };
}

function isAdapter(repository: Repository, module: SourceModule, specifier: string): boolean {
  if (specifier.startsWith("node:")) return true;
  if (/^@mosaik\/[a-z/]+\/(system|libp2p|memory|node|browser|webrtc)$/.test(specifier)) return true;
  // An entry of a package that only exports what adapters have is how users choose one.
  const chooses = !module.path.endsWith("/src/index.ts") && exportsOnly(module);
  return !chooses && targetOf(repository, module, specifier)?.kind === "adapter";
}

function exportsOnly({ ast }: SourceModule): boolean {
  return ast.statements.every((statement) => statement.getText(ast).startsWith("export "));
}

function whyNotInPure(
  repository: Repository,
  module: SourceModule,
  line: ImportLine,
): Reason | undefined {
  const { specifier } = line;
  const fix = "turn the need into an input or an effect, or import types only";
  const problem = `pure code imports '${specifier}'`;
  const allowed = isOperation(module.path)
    ? operationImports
    : (pure[placeOf(module.path, Object.keys(pure)) ?? ""] ?? []);
  if (specifier.startsWith(".")) {
    const target = targetOf(repository, module, specifier);
    if (target !== undefined && allowed.includes(target.path)) return undefined;
    const harm = target && harmOf(repository, target);
    return harm === undefined ? undefined : { problem: `${problem}: ${harm}`, fix };
  }
  const name = packageOf(specifier);
  if (name === undefined || !allowed.includes(specifier.replace(/\/internal$/, ""))) {
    return { problem, fix: `${fix}; allowed here are ${allowed.join(", ")}` };
  }
  const used = repository.packages.get(name);
  if (used === undefined || name === "@mosaik/primitives") return undefined;
  const entry = specifier.slice(name.length + 1) || "index";
  const index = repository.modules.get(`${used.folder}/src/${entry}.ts`);
  for (const each of line.names) {
    const from = index?.imports.find(({ names }) => names.includes(each));
    const origin = index && from && targetOf(repository, index, from.specifier);
    const harm = origin === undefined ? "not a name of its index" : harmOf(repository, origin);
    if (harm !== undefined)
      return { problem: `pure code imports '${each}' of ${specifier}: ${harm}`, fix };
  }
  return undefined;
}

/** The first thing that a module or its imports do at run time and that pure code must not do. */
function harmOf(
  repository: Repository,
  module: SourceModule,
  seen: Set<SourceModule> = new Set(),
): string | undefined {
  if (module.kind === "pure" || seen.has(module)) return undefined; // checked by itself
  seen.add(module);
  if (module.kind === "adapter") return `${module.path} is an adapter`;
  const [first] = impurities(module).filter(({ inType }) => !inType);
  if (first !== undefined) return `${module.path} uses '${first.name}'`;
  for (const { specifier, typeOnly } of module.imports) {
    if (typeOnly) continue;
    if (specifier.startsWith("node:")) return `${module.path} imports '${specifier}'`;
    const target = targetOf(repository, module, specifier);
    const harm = target && harmOf(repository, target, seen);
    if (harm !== undefined) return harm;
  }
  return undefined;
}

/** The module of this repository that an import of a file leads to. */
function targetOf(
  repository: Repository,
  module: SourceModule,
  specifier: string,
): SourceModule | undefined {
  if (!specifier.startsWith(".")) return undefined;
  return repository.modules.get(resolveImport(module, specifier));
}

function isLibp2p(specifier: string): boolean {
  return /^(libp2p$|@libp2p\/|@chainsafe\/libp2p|@multiformats\/)/.test(specifier);
}
