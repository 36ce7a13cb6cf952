import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { NetworkFacts } from "./facts.ts";

/** The networks of a set, with the folders of their data nodes. */
const folders = {
  closed: ["closed"],
  killed: ["killed"],
  three: ["three-1", "three-2", "three-3"],
} as const;

export type NetworkName = keyof typeof folders;

/** The file `origin.json` of a set. */
export interface Origin {
  readonly commit: string;
  readonly writtenAt: string;
}

/** The folders of a network's data nodes in an unpacked set. */
export function foldersOf(set: string, name: NetworkName): [string, ...string[]] {
  const [first, ...others] = folders[name];
  return [join(set, first), ...others.map((folder) => join(set, folder))];
}

export function readNetworkFacts(set: string, name: NetworkName): Promise<NetworkFacts> {
  return readJson(join(set, `${name}.json`));
}

/** Reads a file of a set. The caller names the type that the writer has stored there. */
export async function readJson<Content>(file: string): Promise<Content> {
  return JSON.parse(await readFile(file, "utf8"));
}
