import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join, sep } from "node:path";
import { type Finding, failed, passed } from "./finding.ts";

/** Two copies of this library do not recognise each other's objects. */
const libp2p = "@libp2p/interface";

/** Checks that each of our packages, and the interfaces of libp2p, are installed in one version. */
export function copiesCheck(folder: string): Finding {
  const folders = moduleFolders(folder);
  const doubled = [...versionsIn(folders, usedByPnpm(folder))]
    .filter(([, versions]) => versions.size > 1)
    .sort(([left], [right]) => (left < right ? -1 : 1));
  const [name, versions] = doubled.find(([one]) => one === "mosaik") ?? doubled.at(-1) ?? [];
  if (name === undefined || versions === undefined)
    return passed("packages", "no library is installed in more than one version");
  const others = doubled.map(([one]) => one).filter((one) => one !== name);
  const text =
    `${name} is installed in ${versions.size} versions: ${[...versions].sort().join(", ")}` +
    (others.length === 0 ? "" : `; also in more than one: ${others.join(", ")}`);
  const command = isOurs(name) ? updateCommand(folder, folders) : undefined;
  const remedy =
    command === undefined
      ? "update the package that depends on the older one, then run dedupe"
      : `update them together: ${command}`;
  return failed("packages", text, remedy);
}

function isOurs(name: string): boolean {
  return name === "mosaik" || name.startsWith("@mosaik/");
}

/** The command that updates all of our packages in a project, unless the project lists none. */
function updateCommand(project: string, folders: readonly string[]): string | undefined {
  if (folders.some((one) => one.includes(`${sep}.pnpm${sep}`)))
    return 'pnpm update -r --latest mosaik "@mosaik/*"';
  const { dependencies, devDependencies } = manifestOf(project);
  const listed = Object.keys({ ...dependencies, ...devDependencies }).filter(isOurs);
  if (listed.length === 0) return undefined;
  return `npm install ${listed.map((one) => `${one}@latest`).join(" ")}`;
}

/** The versions of the packages that must be installed once, by name. */
function versionsIn(
  folders: readonly string[],
  used: ReadonlySet<string> | undefined,
): Map<string, Set<string>> {
  const versions = new Map<string, Set<string>>();
  for (const folder of folders) {
    for (const name of packagesIn(folder).filter((one) => one === libp2p || isOurs(one))) {
      const { version } = manifestOf(join(folder, name));
      if (version === undefined) continue;
      if (folder.includes(`${sep}.pnpm${sep}`) && used?.has(`${name}@${version}`) === false)
        continue;
      versions.set(name, (versions.get(name) ?? new Set<string>()).add(version));
    }
  }
  return versions;
}

/**
 * The packages that pnpm has installed for a project, as `name@version`. After an update, it keeps the folders of the
 * old versions for some days, although nothing can import them.
 */
function usedByPnpm(project: string): ReadonlySet<string> | undefined {
  const file = join(project, "node_modules/.pnpm/lock.yaml");
  if (!existsSync(file)) return undefined;
  return new Set(readFileSync(file, "utf8").match(/(?<=^ {2}'?)@?[^@\s']+@[^:('\s]+/gm));
}

/** The real paths of all `node_modules` folders that belong to a project or to its dependencies. */
function moduleFolders(project: string): string[] {
  const found = new Set<string>();
  const add = (folder: string): void => {
    if (existsSync(folder)) found.add(realpathSync(folder));
  };
  add(join(project, "node_modules"));
  // This loop also visits the folders that it adds.
  for (const folder of found) {
    const store = join(folder, ".pnpm");
    if (existsSync(store))
      for (const one of readdirSync(store)) add(join(store, one, "node_modules"));
    for (const name of packagesIn(folder)) {
      const path = join(folder, name);
      if (!existsSync(path)) continue; // The link is broken.
      add(join(path, "node_modules"));
      // pnpm puts dependencies beside a package. In a workspace, that is outside the folder of the project.
      const beside = join(realpathSync(path), name.startsWith("@") ? "../.." : "..");
      if (basename(dirname(dirname(beside))) === ".pnpm") add(beside);
    }
  }
  return [...found];
}

/** The names of the packages in a `node_modules` folder. */
function packagesIn(folder: string): string[] {
  return readdirSync(folder).flatMap((name) => {
    if (name.startsWith(".")) return [];
    if (!name.startsWith("@")) return [name];
    return readdirSync(join(folder, name)).map((one) => `${name}/${one}`);
  });
}

interface Manifest {
  readonly version?: string;
  readonly dependencies?: object;
  readonly devDependencies?: object;
}

function manifestOf(folder: string): Manifest {
  try {
    return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) ?? {};
  } catch {
    return {}; // The folder holds no package.
  }
}
