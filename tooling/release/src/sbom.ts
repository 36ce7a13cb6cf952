import { globSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bundledListName, type Component } from "../../config/bundled.ts";
import { pnpm } from "./run.ts";
import { type Published, publishedPackages } from "./workspace.ts";

/** The parts of a CycloneDX document that are read or changed here. */
export interface Sbom {
  readonly metadata: { readonly component: Component };
  readonly components: Component[];
  readonly dependencies: { readonly ref: string; dependsOn: string[] }[];
}

/**
 * Writes an SBOM for each published package, such as `mosaik-cli-1.2.3.cdx.json`, into an empty folder. pnpm lists
 * what a package installs, and this adds what the builds have bundled. The packages must have been built.
 */
export async function writeSboms(folder: string): Promise<void> {
  const format = ["--prod", "--sbom-format", "cyclonedx", "--split"];
  await pnpm(["--filter=./packages/*", "sbom", ...format, "--out", join(folder, "%s-%v.cdx.json")]);
  const bundled = new Map<string, readonly Component[]>();
  for (const published of (await publishedPackages()).values()) {
    bundled.set(published.name, await bundledIn(published));
  }
  for (const name of globSync("*.cdx.json", { cwd: folder })) {
    const file = join(folder, name);
    const sbom: Sbom = JSON.parse(await readFile(file, "utf8"));
    for (const owner of [sbom.metadata.component, ...sbom.components]) {
      addDependencies(sbom, owner, bundled.get(fullNameOf(owner)) ?? []);
    }
    await writeFile(file, `${JSON.stringify(sbom, undefined, 2)}\n`);
  }
}

/** The name of a component on npm, with its scope. */
export function fullNameOf({ group, name }: Component): string {
  return group === undefined ? name : `${group}/${name}`;
}

async function bundledIn({ name, folder }: Published): Promise<Component[]> {
  // Without this check, the SBOM of a package that was not built would be incomplete and look fine.
  if (globSync("dist/*.js", { cwd: folder }).length === 0) {
    throw new Error(`${name} is not built, so its bundled packages are unknown: run "pnpm build"`);
  }
  const files = globSync(`dist/**/${bundledListName}`, { cwd: folder });
  const lists = await Promise.all(files.map((file) => readFile(join(folder, file), "utf8")));
  return lists.flatMap((list) => JSON.parse(list).components);
}

function addDependencies(sbom: Sbom, owner: Component, added: readonly Component[]): void {
  if (added.length === 0) return;
  for (const component of added) {
    if (sbom.components.some(({ purl }) => purl === component.purl)) continue;
    sbom.components.push(component);
    sbom.dependencies.push({ ref: component.purl, dependsOn: [] });
  }
  const edges = sbom.dependencies.find(({ ref }) => ref === owner["bom-ref"]);
  if (edges === undefined) throw new Error(`the SBOM has no dependencies of ${owner.purl}`);
  edges.dependsOn = [...new Set([...edges.dependsOn, ...added.map(({ purl }) => purl)])];
}
