// Bundles our packages, with all that they import, for the processes that tests start. Each would resolve and
// load 700 modules, which takes a processor a second; bundled, a third of that.
//
//   node tooling/scripts/processes/bundle.ts FOLDER [PROGRAM...]
//
// `use-bundle.cjs` lets a process load them. A program `NAME.ts` is bundled with them, as `FOLDER/NAME.mjs`, and then
// needs neither that nor the stripping of types.
import { globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { rolldown } from "rolldown";

/** A target in `exports`, which may depend on further conditions. */
type Target = string | { readonly default: string };

interface Manifest {
  readonly exports: Readonly<Record<string, string | { readonly "mosaik-source": Target }>>;
}

const root = join(import.meta.dirname, "..", "..", "..");
const [folder = join(root, "node_modules", ".cache", "bundled"), ...programs] =
  process.argv.slice(2);

/** These packages look for files beside their modules, so they cannot be bundled. */
const placed = ["cli", "testing"];

/** The source file of each entry point, by the name of its bundle. */
const input: Record<string, string> = {};
for (const file of globSync("packages/*/package.json", { cwd: root })) {
  const name = basename(dirname(file));
  if (placed.includes(name)) continue;
  const { exports }: Manifest = JSON.parse(readFileSync(join(root, file), "utf8"));
  for (const [entry, target] of Object.entries(exports)) {
    if (typeof target === "string") continue;
    const source = target["mosaik-source"];
    const path = typeof source === "string" ? source : source.default;
    input[`${name}${entry.slice(1)}`] = join(root, "packages", name, path);
  }
}
// The examples that mount the inspector run on Node.js 22 too. They never ask for the files of its page.
input["cli/inspector"] = join(root, "packages/cli/src/inspector/index.ts");
for (const program of programs) input[basename(program, ".ts")] = program;

rmSync(folder, { recursive: true, force: true });
const bundle = await rolldown({
  input,
  platform: "node",
  transform: { target: "node22" }, // the examples run on the oldest Node.js that we support
  resolve: { conditionNames: ["mosaik-source", "node", "import", "default"] },
  logLevel: "silent",
});
await bundle.write({
  dir: folder,
  entryFileNames: "[name].mjs",
  chunkFileNames: "parts/[hash].mjs",
});
const built = Object.entries(input).map(([name, source]) => [
  pathToFileURL(source).href,
  pathToFileURL(join(folder, `${name}.mjs`)).href,
]);
writeFileSync(join(folder, "entries.json"), JSON.stringify(Object.fromEntries(built)));
