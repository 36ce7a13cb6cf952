import { adapters, isOperation, pure, withEffects } from "./places.ts";

/** The kind of a file, which decides what it may import and do. */
export type FileKind =
  /** Synchronous, deterministic code. */
  | "pure"
  /** Code that touches the real world. */
  | "adapter"
  /** Code of a package that performs effects through ports. */
  | "source"
  | "test"
  /** Code outside of the packages: applications, tools, examples, configuration. */
  | "outside";

/** The kind of a file by its path from the root of the repository. */
export function kindOf(path: string): FileKind {
  if (/\.(test|bench)\.tsx?$/.test(path)) return "test";
  const [, inner] = /^packages\/[^/]+\/(.*)$/.exec(path) ?? [];
  if (inner === undefined) return "outside";
  if (inner.startsWith("test/")) return "test";
  if (!inner.startsWith("src/")) return "outside";
  if (isOperation(path)) return "pure";
  const place = placeOf(path, [...Object.keys(pure), ...adapters, ...withEffects]);
  if (place === undefined || withEffects.includes(place)) return "source";
  return Object.hasOwn(pure, place) ? "pure" : "adapter";
}

/** The longest of the given files and folders that a path is or lies in. */
export function placeOf(path: string, places: readonly string[]): string | undefined {
  return places
    .filter((place) => (place.endsWith("/") ? path.startsWith(place) : path === place))
    .reduce<string | undefined>(
      (longest, place) => (place.length > (longest?.length ?? 0) ? place : longest),
      undefined,
    );
}
