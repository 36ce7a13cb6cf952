import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatLines, type Lines } from "./lines.ts";

/** An entry of `gates.ts`, with the comment above it. */
const gateEntry = /(?:^ {2}\/\/.*\n)*^ {2}("[^"]+"):\s*\{[^}]*\},\n/gm;

/** Returns the source of `gates.ts` without the gates of a release. Those that were added since are still needed. */
export function withoutReleasedGates(source: string, releasedSource: string): string {
  const released = new Set(Array.from(releasedSource.matchAll(gateEntry), ([, key]) => key));
  return source
    .replace(gateEntry, (entry, key: string) => (released.has(key) ? "" : entry))
    .replace("= {\n};", "= {};");
}

/**
 * Makes the lines of a release the released ones, and removes its gates.
 *
 * @param releasedGates - The source of `gates.ts` in that release.
 */
export function releaseLayouts(lines: Lines, releasedGates: string): void {
  const comment = "The layouts of the last release. Recording a release writes this file.";
  writeFileSync(join(import.meta.dirname, "released.txt"), formatLines(comment, lines));
  const gatesFile = join(import.meta.dirname, "gates.ts");
  writeFileSync(gatesFile, withoutReleasedGates(readFileSync(gatesFile, "utf8"), releasedGates));
}
