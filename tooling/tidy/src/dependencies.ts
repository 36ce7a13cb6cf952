import { isBuiltIn } from "./package-arrows.ts";
import type { PackageFolder, Repository } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const rule = "dependencies";
/** The page with the table: the name of a package, the packages of ours that need it, and the reason. */
const page = "docs/reference/dependencies.md";
/** Packages that no file imports, since another one needs them beside it. */
const peersOf: ReadonlyMap<string, string> = new Map([
  ["commander", "@commander-js/extra-typings"],
  ["asn1js", "pkijs"],
  // of libraries that are built in
  ["ws", "@libp2p/websockets"],
  ["@chainsafe/as-chacha20poly1305", "@libp2p/noise"],
  ["@chainsafe/as-sha256", "@libp2p/noise"],
  ["@noble/ciphers", "@libp2p/noise"],
  ["@noble/curves", "@libp2p/noise"],
  ["@noble/hashes", "@libp2p/noise"],
]);

/** Each third-party package that a published package depends on is imported, and has a row with its reason. */
export const dependenciesExplained: Rule = (repository) => {
  const found: Violation[] = [];
  const users = new Map<string, string[]>();
  for (const own of repository.packages.values()) {
    if (!own.folder.startsWith("packages/")) continue;
    for (const name of thirdPartyOf(own)) {
      const user = own.folder.slice("packages/".length);
      users.set(name, [...(users.get(name) ?? []), user]);
      if (isImported(repository, own, name)) continue;
      if (isImported(repository, own, peersOf.get(name) ?? name)) continue;
      const problem = `no file imports '${name}'`;
      found.push({ rule, file: `${own.folder}/package.json`, line: 1, problem, fix: "remove it" });
    }
  }
  const rows = rowsOf(repository.files.get(page) ?? "");
  for (const [name, needing] of users) {
    const expected = needing.sort().join(", ");
    const row = rows.get(name);
    if (row?.users === expected && row.reason !== "") continue;
    const problem = `'${name}' has no row with its users and a reason`;
    const fix = `write | \`${name}\` | ${expected} | why it is needed, and why this one |`;
    found.push({ rule, file: page, line: row?.line ?? 1, problem, fix });
  }
  for (const [name, { line }] of rows) {
    if (users.has(name)) continue;
    const problem = `no published package depends on '${name}'`;
    found.push({ rule, file: page, line, problem, fix: "remove the row" });
  }
  return found;
};

/** The third-party packages that a package depends on, including bundled ones and peer dependencies. */
function thirdPartyOf(own: PackageFolder): string[] {
  const { dependencies, devDependencies = {}, peerDependencies } = own.manifest;
  const bundled = Object.entries(devDependencies).filter(([name]) => isBuiltIn(name));
  const all = Object.entries({
    ...Object.fromEntries(bundled),
    ...dependencies,
    ...peerDependencies,
  });
  return all.filter(([, range]) => !range.startsWith("workspace:")).map(([name]) => name);
}

function isImported({ modules }: Repository, { folder }: PackageFolder, name: string): boolean {
  return [...modules.values()].some(
    ({ path, imports }) =>
      path.startsWith(`${folder}/src/`) &&
      !path.endsWith(".test.ts") &&
      imports.some(({ specifier }) => specifier === name || specifier.startsWith(`${name}/`)),
  );
}

function rowsOf(
  text: string,
): ReadonlyMap<string, { readonly line: number; readonly users: string; readonly reason: string }> {
  const rows = text.split("\n").flatMap((row, index) => {
    const [, name, users = "", reason = ""] =
      /^\| `([^`]+)` \| ([^|]*) \| ([^|]*) \|/.exec(row) ?? [];
    return name === undefined ? [] : [[name, { line: index + 1, users, reason }] as const];
  });
  return new Map(rows);
}
