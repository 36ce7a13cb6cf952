import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

/** The file in which a build lists the third-party packages that it has bundled. */
export const bundledListName = "bundled.cdx.json";

/** A package in an SBOM of the format CycloneDX. */
export interface Component {
  readonly type: "library";
  /** The scope of its name, such as `@libp2p`. */
  readonly group?: string;
  readonly name: string;
  readonly version: string;
  /** The package URL, by which scanners look up advisories: `pkg:npm/ws@8.23.0`. */
  readonly purl: string;
  readonly "bom-ref": string;
  readonly licenses?: readonly object[];
}

/**
 * Writes the licences and an SBOM of the third-party packages that a bundle was made of. `npm audit` cannot see such
 * packages, so every build reports the modules that its bundler really used. Writes nothing if all modules are ours.
 *
 * @param folder - Where the bundle is.
 * @param modules - The paths of the bundled modules.
 * @throws If a package has no notice that could be passed on.
 */
export function recordBundled(folder: string, modules: Iterable<string>): void {
  const packages = new Map<string, { readonly component: Component; readonly licence: string }>();
  for (const root of new Set([...modules].flatMap(packageFolderOf))) {
    const { name, version, license } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    const files = readdirSync(root)
      .filter((file) => /^(licen[cs]e|notice)($|[-.])/i.test(file))
      .sort();
    if (files.length === 0) throw new Error(`${name} cannot be bundled: it has no licence file`);
    const texts = files.map((file) => readFileSync(join(root, file), "utf8").trim());
    packages.set(`${name} ${version}`, {
      component: componentOf(name, version, license),
      licence: `# ${name} ${version}\n\n${license}\n\n${texts.join("\n\n")}\n`,
    });
  }
  if (packages.size === 0) return;
  const sorted = [...packages].sort(([one], [other]) => (one < other ? -1 : 1));
  const components = sorted.map(([, { component }]) => component);
  const list = { bomFormat: "CycloneDX", specVersion: "1.6", version: 1, components };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, bundledListName), `${JSON.stringify(list)}\n`);
  writeFileSync(join(folder, "LICENSES.md"), sorted.map(([, { licence }]) => licence).join("\n"));
}

/** The folder of the installed package that a module belongs to. Empty for our own modules and for virtual ones. */
function packageFolderOf(module: string): string[] {
  if (module.startsWith("\0")) return [];
  const path = resolve(module).replaceAll("\\", "/");
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.slice(0, 1) ?? [];
}

function componentOf(fullName: string, version: string, license: unknown): Component {
  const [, group, name = fullName] = /^(@[^/]+)\/(.+)$/.exec(fullName) ?? [];
  const purl = `pkg:npm/${fullName.replace("@", "%40")}@${version}`;
  return {
    type: "library",
    ...(group !== undefined && { group }),
    name,
    version,
    purl,
    "bom-ref": purl,
    ...(typeof license === "string" && { licenses: [{ expression: license }] }),
  };
}
