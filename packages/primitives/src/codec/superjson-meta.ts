// The `meta` of an envelope says which parts of the JSON stand for other types. Parsing it and its paths takes longer
// than parsing the value, and values of one schema mostly have the same `meta`, so recent ones are kept. This file
// refuses nothing: `revive` checks each annotation against each value, whether the annotation was kept or not.

import { isPlainObject } from "./codec.ts";
import { parseJson } from "./parse-json.ts";
import { isIndex } from "./superjson-direct.ts";

/** A part of a path. An index is a number, because arrays are slow to look up its text. */
export type PathKey = string | number;

/** The annotation of a value inside another value. */
export interface ChildAnnotation {
  /** The path to the object or array that holds the value. Neighbours with the same path may share this array. */
  readonly ownerPath: readonly PathKey[];
  /** The key of the value in its owner, or `undefined` if the path is invalid. */
  readonly key: PathKey | undefined;
  readonly annotation: Annotation;
}

/** An unchecked annotation of a peer. */
export class Annotation {
  /** False if only the children of the value are annotated. */
  readonly hasKind: boolean;
  readonly kind: unknown;
  readonly hasChildren: boolean;
  readonly #byPath: unknown;
  #children: ChildAnnotation[] | undefined;

  /** @param json - `[kind, children?]` for a value to revive, else its children by escaped path. */
  constructor(json: unknown) {
    const hasKind = Array.isArray(json);
    this.hasKind = hasKind;
    this.kind = hasKind ? json[0] : undefined;
    this.#byPath = hasKind ? json[1] : json;
    this.hasChildren = this.#byPath !== undefined;
  }

  /**
   * Returns `undefined` if the children are not an object. They are parsed on first use, so annotations are never
   * followed deeper than the value goes.
   */
  children(): readonly ChildAnnotation[] | undefined {
    if (this.#children === undefined && isPlainObject(this.#byPath))
      this.#children = parseChildren(this.#byPath);
    return this.#children;
  }
}

function parseChildren(byPath: Record<string, unknown>): ChildAnnotation[] {
  // The owner of the previous child, as the start of its path and as keys.
  let prefix = "";
  let ownerPath: PathKey[] = [];
  return Object.keys(byPath).map((path) => {
    const annotation = new Annotation(byPath[path]);
    if (path.includes("\\")) {
      const keys = splitEscapedPath(path)?.map(parseKey) ?? [];
      return { ownerPath: keys.slice(0, -1), key: keys.at(-1), annotation };
    }
    if (path.slice(0, prefix.length) !== prefix || path.includes(".", prefix.length)) {
      // This loop is several times as fast as `split`.
      ownerPath = [];
      let start = 0;
      for (let dot = path.indexOf("."); dot >= 0; dot = path.indexOf(".", start)) {
        ownerPath.push(parseKey(path.slice(start, dot)));
        start = dot + 1;
      }
      prefix = path.slice(0, start);
    }
    return { ownerPath, key: parseKey(path.slice(prefix.length)), annotation };
  });
}

function parseKey(key: string): PathKey {
  return isIndex(key) ? Number(key) : key;
}

/** Dots separate the keys, and dots and backslashes within them are escaped. Any other escape gives `undefined`. */
function splitEscapedPath(path: string): string[] | undefined {
  const keys: string[] = [""];
  for (let index = 0; index < path.length; index++) {
    let char = path.charAt(index);
    if (char === ".") {
      keys.push("");
      continue;
    }
    if (char === "\\") {
      char = path.charAt(++index);
      if (char !== "." && char !== "\\") return undefined;
    }
    keys[keys.length - 1] += char;
  }
  return keys;
}

/** The parts of a `meta` that we read. */
export interface Meta {
  readonly version: unknown;
  readonly annotation: Annotation | undefined;
}

/** Reads the JSON of a `meta`. If that is not an object, the result has no version. */
export function readMeta(json: unknown): Meta {
  const { v, values } = isPlainObject(json) ? json : {};
  return { version: v, annotation: values === undefined ? undefined : new Annotation(values) };
}

/** The most memory that is kept. When one more `meta` would exceed it, all others are forgotten. */
export const recentMetaBytesMax = 4 * 1024 * 1024;

/** Enough for about 350 dates. A larger `meta` is not kept, because it would displace too many others. */
const entryBytesMax = recentMetaBytesMax / 4;

/**
 * Only one in this many unknown texts is kept. A frequent text soon has its turn, while texts that never repeat rarely
 * burden the garbage collector. The number is a prime, so that it seldom falls into step with the traffic.
 */
export const missesPerEntry = 31;

/** What a character of a kept text counts as: two bytes at most, and a margin for the overhead of the heap. */
const textCharacterBytes = 3;

/** What a character of a parsed `meta` counts as. The most wasteful annotations that we know take 75 bytes in V8. */
const parsedCharacterBytes = 96;

/** Parses the text of a `meta`, unless it has done so recently. */
export class RecentMeta {
  readonly #byText = new Map<string, Meta>();
  #bytes = 0;
  #misses = 0;

  /**
   * @param envelopeLength - the length of the string that `text` is a slice of. The slice keeps all of it in memory.
   * @throws What {@link parseJson} throws.
   */
  parse(text: string, envelopeLength: number): Meta {
    const bytes = textCharacterBytes * envelopeLength + parsedCharacterBytes * text.length;
    if (bytes > entryBytesMax) return readMeta(parseJson(text));
    const known = this.#byText.get(text);
    if (known !== undefined) return known;
    const meta = readMeta(parseJson(text));
    if (++this.#misses < missesPerEntry) return meta;
    this.#misses = 0;
    if (this.#bytes + bytes > recentMetaBytesMax) {
      this.#byText.clear();
      this.#bytes = 0;
    }
    this.#byText.set(text, meta);
    this.#bytes += bytes;
    return meta;
  }
}
