// Prints the oldest versions that the peer ranges of @mosaik/adapters allow, as arguments for `pnpm add`.

import { readFileSync } from "node:fs";

type Versions = Readonly<Record<string, string>>;

const manifest = new URL("../../packages/adapters/package.json", import.meta.url);
const { peerDependencies, devDependencies }: Record<string, Versions> = JSON.parse(
  readFileSync(manifest, "utf8"),
);

/** The tests have a second major version of a library under another name, such as `keyv5`. */
function specifierOf(name: string, range: string): string {
  const [, version, major] = /^\^((\d+)\.\d+\.\d+)$/.exec(range) ?? [];
  if (version === undefined) throw new Error(`the range "${range}" of ${name} is not like ^1.2.3`);
  const alias = `${name}${major}`;
  return devDependencies?.[alias] ? `${alias}@npm:${name}@${version}` : `${name}@${version}`;
}

for (const [name, ranges] of Object.entries(peerDependencies ?? {})) {
  if (ranges.startsWith("workspace:")) continue;
  for (const range of ranges.split(" || ")) console.log(specifierOf(name, range));
}
