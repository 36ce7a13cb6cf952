import { isDeepStrictEqual } from "node:util";
import type { Manifest } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const rule = "package-shape";

/** Every published package has the files and fields that its users and its release rely on. */
export const packageShape: Rule = ({ files, packages }) => {
  const found: Violation[] = [];
  for (const { folder, manifest } of packages.values()) {
    if (!folder.startsWith("packages/")) continue;
    for (const name of ["README.md", "LICENSE", ...entriesOf(manifest), "tsconfig.json"]) {
      if (files.has(`${folder}/${name}`)) continue;
      const problem = `${manifest.name} has no ${name}`;
      found.push({ rule, file: `${folder}/package.json`, line: 1, problem, fix: "write it" });
    }
    const { version: at } = manifest;
    const version = files.get(`${folder}/src/version.ts`);
    if (version !== undefined && !version.includes(`"${at}"`)) {
      const problem = "the version is not that of package.json";
      found.push({
        rule,
        file: `${folder}/src/version.ts`,
        line: 1,
        problem,
        fix: "node tooling/scripts/write-versions.ts",
      });
    }
    const { repository: root }: Partial<Manifest> = JSON.parse(files.get("package.json") ?? "{}");
    for (const [problem, fix] of [
      ...faultsOf(manifest),
      ...addressFaultsOf(folder, manifest, root),
    ]) {
      found.push({ rule, file: `${folder}/package.json`, line: 1, problem, fix });
    }
  }
  return found;
};

/** The sources that a package must have. A package that exports only subpaths has a folder for each of them. */
function entriesOf(manifest: Manifest): string[] {
  if ("bin" in manifest) return ["src/bin.ts"];
  const { exports } = manifest;
  const subpaths = Object.keys(record(exports)).filter((path) => path !== "./package.json");
  if (subpaths.length === 0 || subpaths.includes(".")) return ["src/index.ts"];
  return subpaths.map((path) => `src/${path.slice("./".length)}/index.ts`);
}

function faultsOf(manifest: Manifest): (readonly [problem: string, fix: string])[] {
  const { license, type, sideEffects, engines, files, publishConfig, description, exports } =
    manifest;
  const { keywords, dependencies } = manifest;
  const { access, exports: publishedExports } = record(publishConfig);
  const { node } = record(engines);
  const listed = Array.isArray(files) ? files : [];
  const faults: (readonly [boolean, string, string])[] = [
    [license !== "MIT", "`license` is not MIT", 'set "license": "MIT"'],
    [type !== "module", "`type` is not module", 'set "type": "module"'],
    [sideEffects !== false, "`sideEffects` is not false", 'set "sideEffects": false'],
    [
      typeof description !== "string",
      "`description` is missing",
      "say what it is for in a sentence",
    ],
    [
      !(Array.isArray(keywords) && keywords.length > 2),
      "`keywords` are missing",
      "name three or more",
    ],
    [
      /"import":/.test(JSON.stringify(exports ?? {})),
      "`exports` has the condition `import`, so that require() finds nothing",
      'call it "default"',
    ],
    [
      Object.values(dependencies ?? {}).some((range) => /^\d/.test(range)),
      "a dependency is pinned to one version, which installs it twice beside other packages",
      'write "^" before its version',
    ],
    [typeof node !== "string", "`engines.node` is missing", "name the versions"],
    [!listed.includes("dist"), "`files` lacks dist", 'add "dist"'],
    [!listed.includes("CHANGELOG.md"), "`files` lacks CHANGELOG.md", 'add "CHANGELOG.md"'],
    [access !== "public", "`publishConfig.access` is not public", "set it"],
    [
      !isDeepStrictEqual(publishedExports, withoutSources(exports)),
      "`publishConfig.exports` is not `exports` without its sources",
      "copy `exports` there and take every `mosaik-source` out",
    ],
  ];
  return faults.filter(([isFault]) => isFault).map(([, problem, fix]) => [problem, fix]);
}

/** The fields that lead from npm to the repository; npm refuses provenance where they are wrong. */
function addressFaultsOf(
  folder: string,
  { repository, homepage, bugs }: Manifest,
  root: unknown,
): (readonly [problem: string, fix: string])[] {
  const url = `https://github.com/${String(root).replace("github:", "")}`;
  const expected = {
    homepage: `${url}/tree/main/${folder}#readme`,
    bugs: `${url}/issues`,
    repository: { type: "git", url: `git+${url}.git`, directory: folder },
  };
  const given = { repository, homepage, bugs };
  return Object.entries(expected)
    .filter(([field, value]) => !isDeepStrictEqual(given[field as keyof typeof given], value))
    .map(([field, value]) => [`\`${field}\` is not that of the repository`, JSON.stringify(value)]);
}

function withoutSources(exports: unknown): unknown {
  if (typeof exports !== "object" || exports === null) return exports;
  const kept = Object.entries(exports).filter(([condition]) => condition !== "mosaik-source");
  return Object.fromEntries(kept.map(([key, value]) => [key, withoutSources(value)]));
}

function record(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? { ...value } : {};
}
