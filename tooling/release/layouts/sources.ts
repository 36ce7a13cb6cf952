// Loads the sources of the packages, and watches them define their formats.
//
// A layout or a message does not keep its declaration, and most are not exported. A hook of the module loader therefore
// appends a few lines to each source, so that the published code carries nothing for the sake of this report.
import { globSync, readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { getCallSites } from "node:util";
import { root } from "../src/workspace.ts";

/** A call of a function that defines a format, such as `layout.struct()` or `defineProtocol()`. */
interface Definition {
  readonly callee: string;
  readonly args: readonly unknown[];
  /** The file and the line of the call. */
  readonly site: string;
}

/** The sources, after they have been loaded. Files are named by their paths in `packages/`. */
export interface Sources {
  /** The text of each file. Lines that have only a comment are empty. */
  readonly code: ReadonlyMap<string, string>;
  /** The top-level constants and functions of each loaded file, whether or not they are exported. */
  readonly bindings: ReadonlyMap<string, Readonly<Record<string, unknown>>>;
  /** The calls that have defined formats, by their results. */
  readonly definitions: ReadonlyMap<unknown, Definition>;
}

/** The folder of the packages. */
const packages = join(root, "packages");

/** The file with the functions that build layouts. */
export const layoutFile = "primitives/src/binary/layout.ts";

const definers = /^define(Message|Protocol|Section|Action|Read|Write)$/;

/** A call that defines a format. */
export const definingCall =
  /(?<!function )\b(layout\.(struct|variant|tuple|oneOf)|define(Message|Protocol|Section|Action|Read|Write))[<(]/;

/** The inspector's page comes from the process that it talks to, and the gateway's routes have an OpenAPI document. */
const withoutFormats =
  /^(testing|cli\/src\/(inspector|commands\/init)|adapters\/src\/gateway\/routes)\//;

/** Loads every file that may define a format, and those in `also`. Call it once, before anything imports a package. */
export async function loadSources(also: readonly string[]): Promise<Sources> {
  const code = readCode();
  const bindings = new Map<string, Record<string, unknown>>();
  const definitions = new Map<unknown, Definition>();
  const base = `${pathToFileURL(packages).href}/`;

  const watch =
    (callee: string, define: (...args: unknown[]) => unknown) =>
    (...args: unknown[]): unknown => {
      const result = define(...args);
      const [, caller] = getCallSites(2);
      const site = `${caller?.scriptName.slice(base.length)}:${caller?.lineNumber}`;
      definitions.set(result, { callee, args, site });
      return result;
    };
  Object.assign(globalThis, { layoutReport: { watch, bindings } });
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const file = url.slice(base.length);
      const text = url.startsWith(base) ? code.get(file) : undefined;
      if (text === undefined) return loaded;
      return { ...loaded, source: `${loaded.source}\n${epilogue(file, text)}` };
    },
  });

  for (const [file, text] of code) {
    const mayDefine = definingCall.test(text) || /\blayout\.\w|\bv\.\w*[oO]bject\(/.test(text);
    if (mayDefine || also.includes(file)) await import(base + file);
  }
  return { code, bindings, definitions };
}

function readCode(): Map<string, string> {
  const files = globSync("*/src/**/*.ts", { cwd: packages })
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => !/\.(test|d)\.ts$/.test(file) && !withoutFormats.test(file));
  const read = (file: string): string =>
    readFileSync(join(packages, file), "utf8").replace(/^ *(\/\/|\/\*|\*[ /]|\*$).*$/gm, "");
  return new Map(files.sort().map((file) => [file, read(file)]));
}

/** The code that hands over the bindings of a file, and replaces its defining functions with watched ones. */
function epilogue(file: string, code: string): string {
  const namesOf = (pattern: RegExp): string[] => [
    ...new Set(Array.from(code.matchAll(pattern), ([, name]) => name as string)),
  ];
  const isWatched = (name: string): boolean =>
    file === layoutFile ? !/^(encode|decode|codec)$/.test(name) : definers.test(name);
  const watched = namesOf(/^export function (\w+)/gm).filter(isWatched);
  // A line of a template literal can look like a declaration, hence `typeof`.
  const fields = namesOf(/^(?:export )?(?:const|class|(?:async )?function\*?) (\w+)/gm).map(
    (name) => `${name}: typeof ${name} === "undefined" ? undefined : ${name}`,
  );
  return [
    ...watched.map((name) => `${name} = layoutReport.watch("${name}", ${name});`),
    `layoutReport.bindings.set("${file}", { ${fields.join(", ")} });`,
  ].join("\n");
}

/** A top-level constant or function of a loaded file. The caller states its type, because it may not be exported. */
export function binding<Value>({ bindings }: Sources, file: string, name: string): Value {
  const value = bindings.get(file)?.[name];
  if (value !== undefined) return value as Value;
  throw new Error(
    `packages/${file} has no "${name}". If you have moved or renamed it, do so in tooling/release/layouts too.`,
  );
}
