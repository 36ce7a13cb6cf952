import { parseArgs } from "node:util";
import { kinds, longLists } from "./kinds.ts";
import { checkReleases } from "./releases.ts";

/*
 * Applies random changes to all machines and their models:
 *
 *   pnpm soak collections [--kind map] [--sequences 100000] [--seed 1] [--json]
 *
 * Prints a line per kind. Fails with the smallest sequence that breaks a rule. Lists with thousands of items get a
 * hundredth of the sequences. The kind `releases` compares members with random pairs of schemas: one pair with 10,000
 * writes for 1,000 sequences.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    kind: { type: "string", multiple: true, default: [] },
    sequences: { type: "string", default: "100000" },
    seed: { type: "string", default: "1" },
    json: { type: "boolean", default: false },
  },
});
const sequences = Number(values.sequences);
const seed = Number(values.seed);
const releases: (typeof kinds)[number] = [
  "releases",
  (options) => checkReleases({ ...options, pairs: Math.ceil(sequences / 1_000), commands: 10_000 }),
];
const all = [...kinds, longLists, releases];
const chosen = values.kind.length === 0 ? all : all.filter(([kind]) => values.kind.includes(kind));
if (chosen.length === 0) throw new RangeError(`the kinds are ${all.map(([kind]) => kind).join()}`);
for (const [kind, check] of chosen) {
  const begin = performance.now();
  let broken: string | undefined;
  try {
    check({ sequences, seed });
  } catch (error) {
    broken = error instanceof Error ? error.message : String(error);
    process.exitCode = 1;
  }
  const seconds = Math.round((performance.now() - begin) / 100) / 10;
  const told = { kind, sequences, seed, seconds, ...(broken === undefined ? {} : { broken }) };
  const line = `${kind}: ${sequences} sequences in ${seconds} s, ${broken ?? "every law holds"}`;
  process.stdout.write(`${values.json ? JSON.stringify(told) : line}\n`);
}
