// Collects the lines of the report from the sources.
import { basename } from "node:path";
import type { AnyOperation, Kind } from "../../../packages/store/src/engine/operation.ts";
import type { Protocol } from "../../../packages/transport/src/protocol.ts";
import { encodedTypes, namedConstants } from "./hand-written.ts";
import { isLayout, LayoutShapes } from "./layout-shapes.ts";
import { type Lines, type Shape, toLines } from "./lines.ts";
import { findOmissions } from "./omissions.ts";
import { isSchema, SchemaShapes } from "./schema-shapes.ts";
import { binding, layoutFile, loadSources, type Sources } from "./sources.ts";
import { TypeShapes } from "./type-shapes.ts";

type Formats = Iterable<readonly [name: string, shape: Shape]>;

const kindsFile = "store/src/server/kinds.ts";

/** Loads the sources, and describes their formats. `omissions` names the formats that it could not reach. */
export async function createReport(): Promise<{ lines: Lines; omissions: string[] }> {
  const sources = await loadSources([
    kindsFile,
    ...Object.keys({ ...encodedTypes, ...namedConstants }),
  ]);
  // These import the packages, which they may do only now.
  const { storedSamples } = await import("./stored-samples.ts");
  const { wireSamples } = await import("./wire-samples.ts");
  binding<(space: string) => unknown>(
    sources,
    "store/src/engine/wire.ts",
    "keyspaceProtocol",
  )("space");
  const layouts = new LayoutShapes(sources);
  const schemas = new SchemaShapes();
  const lines = toLines([
    ...levels(sources),
    ...defined(sources, layouts, schemas),
    ...topLevel(sources, layouts, schemas),
    ...types(sources),
    ...constants(sources),
    ...markers(sources),
    ...(await storedSamples(sources)),
    ...wireSamples(sources),
  ]);
  return { lines, omissions: findOmissions(sources, layouts.nested) };
}

/** The levels of the store, and the level from which each kind of collection has each operation. */
function* levels(sources: Sources): Formats {
  const latest = binding<number>(sources, kindsFile, "latestLevel");
  for (let level = 1; level <= latest; level++) yield [`level ${level}`, { text: "known" }];
  const common: Kind = {
    name: "*",
    operations: binding(sources, "store/src/engine/common-operations.ts", "commonOperations"),
  };
  for (const kind of [common, ...binding<Kind[]>(sources, kindsFile, "builtInKinds")]) {
    yield [`kind ${kind.name}`, { text: `since ${kind.since ?? 1}` }];
    for (const { name, since = 1 } of kind.operations)
      yield [
        `kind ${kind.name} has ${name}`,
        { text: `since ${Math.max(since, kind.since ?? 1)}` },
      ];
  }
}

/** Whatever a `define…` function has been called for. */
function* defined(sources: Sources, layouts: LayoutShapes, schemas: SchemaShapes): Formats {
  const partsOf = (options: unknown): Record<string, Shape> => {
    const parts = Object.entries(options as object).filter(([, value]) => isSchema(value));
    for (const [, schema] of parts) schemas.nested.add(schema);
    return Object.fromEntries(parts.map(([name, schema]) => [name, schemas.shapeOf(schema)]));
  };
  for (const [result, { callee, args }] of sources.definitions) {
    const [name, options] = args;
    switch (callee) {
      case "defineRead":
      case "defineWrite": {
        const { name, access, input, output } = result as AnyOperation;
        layouts.nested.add(input).add(output);
        const parts = { input: layouts.shapeOf(input), output: layouts.shapeOf(output) };
        yield [`operation ${name}`, { text: access, parts }];
        break;
      }
      case "defineProtocol": {
        const { ids, message, maxDataBytes, reasons } = result as Protocol<unknown>;
        const text = `messages ${message.name} up to ${message.maxBytes} bytes, data up to ${maxDataBytes} bytes`;
        for (const id of ids) yield [`protocol ${name} version ${basename(id)}`, { text }];
        for (const [reason, code] of Object.entries(reasons))
          yield [`protocol ${name} reason ${reason}`, { text: String(code) }];
        break;
      }
      case "defineMessage":
        yield [`message ${name}`, partsOf(options)["schema"] as Shape];
        break;
      case "defineSection":
      case "defineAction": {
        const text = `version ${(options as { version: number }).version}`;
        const what = callee === "defineSection" ? "section" : "action";
        yield [`${what} ${name}`, { text, parts: partsOf(options) }];
        break;
      }
    }
  }
}

/** The layouts and schemas that top-level constants hold. A mere building block appears only where it is used. */
function* topLevel(sources: Sources, layouts: LayoutShapes, schemas: SchemaShapes): Formats {
  const found: { name: string; value: unknown; shape: Shape }[] = [];
  for (const [file, bindings] of sources.bindings) {
    if (file === layoutFile) continue;
    for (const [name, held] of Object.entries(bindings)) {
      const value = Object(held).schema ?? held; // the definition of a collection has a schema
      if (isLayout(value))
        found.push({ name: `layout ${nameOf(file, name)}`, value, shape: layouts.shapeOf(value) });
      else if (isSchema(value))
        found.push({ name: `schema ${nameOf(file, name)}`, value, shape: schemas.shapeOf(value) });
    }
  }
  for (const { name, value, shape } of found) {
    const isListed = isLayout(value)
      ? name.endsWith("Layout") || !layouts.nested.has(value)
      : shape.parts !== undefined && !schemas.nested.has(value);
    if (isListed) yield [name, shape];
  }
  for (const { value } of found) layouts.nested.add(value);
}

function* types({ code }: Sources): Formats {
  const shapes = new TypeShapes(code);
  for (const [file, names] of Object.entries(encodedTypes))
    for (const name of names) yield [`type ${nameOf(file, name)}`, shapes.shapeOf(file, name)];
}

/** Prefixes of keys, tags, names of files and offers. Each member of a table is a line, so a table can grow. */
function* constants(sources: Sources): Formats {
  for (const [file, bindings] of sources.bindings) {
    for (const name of namedConstants[file] ?? []) binding(sources, file, name);
    for (const [name, value] of Object.entries(bindings)) {
      const isKey = file.startsWith("store/") && /(Keys?|[pP]refix(es)?|Mark)$/.test(name);
      const isOffer = /(Offer|[oO]fferKinds?)$/.test(name);
      if (sources.definitions.has(value)) continue; // an operation such as `reserveKeys`
      if (!isKey && !isOffer && !namedConstants[file]?.includes(name)) continue;
      const members = typeof value === "object" ? Object.entries(value ?? {}) : [["", value]];
      for (const [member, held] of members) {
        if (typeof held !== "string" && typeof held !== "number") continue;
        const key = `constant ${nameOf(file, name)}${member === "" ? "" : `.${member}`}`;
        yield [key, { text: JSON.stringify(held).replace(/[^ -~]/g, escapeCharacter) }];
      }
    }
  }
}

/** The ids of codecs, the labels from which ids and keys are derived, and the kinds of offers. */
function* markers({ code }: Sources): Formats {
  const literals = /"((?:\/mosaik\/)?[a-z][\w./-]*\/\d+)"|\b(?:digest|offer)\(\s*"([a-z][^"]+)"/g;
  for (const text of code.values())
    for (const [, versioned, label] of text.matchAll(literals))
      yield [`marker ${versioned ?? label}`, { text: "used" }];
}

function nameOf(file: string, name: string): string {
  return `${file.replace("/src/", "/").replace(/\.ts$/, "")} ${name}`;
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
