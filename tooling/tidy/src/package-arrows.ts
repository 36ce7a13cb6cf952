import { arrows, isOwn, mayUse, packageOf } from "./arrows.ts";
import {
  type PackageFolder,
  type Repository,
  resolveImport,
  type SourceModule,
} from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const rule = "package-arrows";

/** True for libraries that are built into the package which imports them: see its tsup.config.ts. */
export function isBuiltIn(name: string): boolean {
  return name === "cborg";
}

/** Packages depend only on packages below them, both in their package.json and in their imports. */
export const packageArrows: Rule = (repository) => {
  const found: Violation[] = [];
  for (const own of repository.packages.values()) {
    if (!own.folder.startsWith("packages/")) continue;
    found.push(...checkManifest(own));
    for (const module of repository.modules.values()) {
      if (module.folder === own.folder) found.push(...checkImports(repository, own, module));
    }
  }
  return found;
};

function checkManifest({ folder, manifest }: PackageFolder): Violation[] {
  const place = { rule, file: `${folder}/package.json`, line: 1 };
  if (arrows[manifest.name] === undefined) {
    const problem = `${manifest.name} is not in the table of allowed dependencies`;
    return [{ ...place, problem, fix: "add it to tooling/tidy/src/arrows.ts" }];
  }
  const found: Violation[] = [];
  for (const field of ["dependencies", "devDependencies", "peerDependencies"] as const) {
    for (const name of Object.keys(manifest[field] ?? {})) {
      if (!isOwn(name) || mayUse(manifest.name, name, field === "devDependencies")) continue;
      const problem = `${manifest.name} lists ${name} in its ${field}`;
      found.push({
        ...place,
        problem,
        fix: "it may not depend on that package: move what it needs to a lower one",
      });
    }
  }
  for (const name of Object.keys(manifest.peerDependencies ?? {})) {
    if (!isOwn(name) || !mayUse(manifest.name, name, false)) continue;
    if (manifest.devDependencies?.[name] !== undefined) continue;
    found.push({
      ...place,
      problem: `${name} is only a peer dependency, so turbo does not build it first`,
      fix: "repeat it under devDependencies",
    });
  }
  return found;
}

function checkImports(
  { packages }: Repository,
  { folder, manifest }: PackageFolder,
  module: SourceModule,
): Violation[] {
  const found: Violation[] = [];
  const inTests = module.kind === "test" || module.kind === "outside";
  for (const { specifier, line } of module.imports) {
    const place = { rule, file: module.path, line };
    if (leaves(module, specifier, folder) && !inTests) {
      const problem = `'${specifier}' is a file of another package`;
      found.push({ ...place, problem, fix: "import the package by its name" });
    }
    if (inTests && specifier === "@mosaik/simulator/plant") continue; // it imports no package
    const name = packageOf(specifier);
    // A workload sits beside its feature, but runs on whole nodes. The soak test runs workloads in real processes.
    const isForWorkloads = name === "mosaik" || name === "@mosaik/simulator";
    if (isForWorkloads && /\/(simulation|test\/soak)\//.test(module.path)) continue;
    if (name === undefined || inTests) {
      if (name !== undefined && packages.has(name) && !mayUse(manifest.name, name, true)) {
        const problem = `a test of ${manifest.name} imports ${name}`;
        found.push({ ...place, problem, fix: "test it in a package above both" });
      }
      continue;
    }
    if (isOwn(name) && !mayUse(manifest.name, name, false)) {
      const problem = `${manifest.name} imports ${name}`;
      found.push({
        ...place,
        problem,
        fix: "it may not depend on that package: move what it needs to a lower one",
      });
    } else if (name !== manifest.name && !isListed(manifest, name)) {
      const problem = `'${specifier}' is in no list of dependencies`;
      found.push({ ...place, problem, fix: `add ${name} to ${folder}/package.json` });
    }
  }
  return found;
}

function leaves(module: SourceModule, specifier: string, folder: string): boolean {
  return specifier.startsWith(".") && !resolveImport(module, specifier).startsWith(`${folder}/`);
}

function isListed(
  { dependencies, peerDependencies, peerDependenciesMeta }: PackageFolder["manifest"],
  name: string,
): boolean {
  const listed = { ...dependencies, ...peerDependencies, ...peerDependenciesMeta };
  return isBuiltIn(name) || Object.hasOwn(listed, name);
}
