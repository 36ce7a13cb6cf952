// Describes the public API of the built packages, and what each offers to the others behind `/internal`.
//
// API Extractor reads one entry point. We give it a module that exports each of ours as a namespace, so that a
// declaration appears once however many entry points export it. A report per package would also miss the types that a
// public signature takes from the `/internal` of another package. The reports of `/internal` are per package,
// because the version step asks which package a change belongs to.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Extractor, ExtractorConfig, ExtractorLogLevel } from "@microsoft/api-extractor";
import { parseSync } from "rolldown/utils";
import { publishedPackages, root } from "../src/workspace.ts";
import { type EntryPoint, entryPoints } from "./entry-points.ts";
import { internalReports, reportFile } from "./internal-reports.ts";

/** Returns the text of each report, by the path of its file. */
export async function apiReports(): Promise<ReadonlyMap<string, string>> {
  const all = await entryPoints();
  const internal = all.filter(({ name }) => name.includes("/internal"));
  const entries = all.filter((entry) => !internal.includes(entry));
  const ours = [...(await publishedPackages()).keys()];
  const values = await Promise.all(entries.map(listValues));
  const reports = new Map([
    [join(import.meta.dirname, "declarations.api.md"), await extractDeclarations(entries, ours)],
    [join(import.meta.dirname, "values.txt"), values.join("\n")],
  ]);
  for (const [owner, own] of Map.groupBy(internal, (entry) => entry.owner)) {
    const file = join(root, internalReports, reportFile(owner));
    reports.set(file, await extractDeclarations(own, [owner]));
  }
  return reports;
}

/** Lists the exports that exist at run time. API Extractor does not show that a class is exported only as a type. */
async function listValues({ name, code }: EntryPoint): Promise<string> {
  const { staticExports } = parseSync(code, await readFile(code, "utf8")).module;
  const lines = staticExports
    .flatMap(({ entries }) => entries)
    .map(({ exportName }) => `  ${exportName.name}\n`);
  return `${name}\n${lines.sort().join("")}`;
}

/** @param bundled - The packages whose types are written out. Those of other packages are imported. */
async function extractDeclarations(
  entries: readonly EntryPoint[],
  bundled: readonly string[],
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-api-"));
  try {
    const namespaces = entries.map(({ name, code }) => {
      const identifier = name.replace("@mosaik/", "").replaceAll(/\W/g, "_");
      return `export * as entry_${identifier} from ${JSON.stringify(code)};\n`;
    });
    await writeFile(join(folder, "index.d.ts"), namespaces.join(""));
    await writeFile(
      join(folder, "package.json"),
      JSON.stringify({ name: "mosaik", type: "module" }),
    );
    const { succeeded } = Extractor.invoke(configIn(folder, bundled), { localBuild: true });
    if (!succeeded) throw new Error("API Extractor has failed with the errors above");
    return await readFile(join(folder, "mosaik.api.md"), "utf8");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function configIn(folder: string, bundled: readonly string[]): ExtractorConfig {
  const compilerOptions = {
    module: "nodenext",
    target: "esnext",
    strict: true,
    types: ["node"],
    typeRoots: [join(root, "node_modules/@types")],
  };
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(folder, "package.json"),
    configObject: {
      projectFolder: folder,
      mainEntryPointFilePath: join(folder, "index.d.ts"),
      bundledPackages: [...bundled],
      // A test checks the declarations with the native compiler, which is much faster.
      compiler: {
        skipLibCheck: true,
        overrideTsconfig: { compilerOptions, files: ["index.d.ts"] },
      },
      newlineKind: "lf",
      apiReport: {
        enabled: true,
        includeForgottenExports: true,
        reportFileName: "mosaik",
        reportFolder: folder,
        reportTempFolder: folder,
      },
      messages: { compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } } },
    },
  });
}
