// The root's `prepack` script builds what a user gets who installs the repository from a git URL. pnpm runs it in
// its temporary clone, and npm gets here through `prepare.mjs`.
//
// Both have by then resolved the dependencies of the root's manifest, which has none, and they drop whatever else
// lies in the root's `node_modules`. So `dist` becomes a project that has all of our packages installed, with one
// module that re-exports each entry point of `mosaik`. The root's manifest points at `not-built.mjs` until the last
// step points it at those modules. If you run this script in your own clone, do not commit that change.
import { globSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { installPackages } from "../src/vendor.ts";
import { root } from "../src/workspace.ts";

const dist = join(root, "dist");
const manifest = JSON.stringify({ type: "module", sideEffects: false });

async function writeEntryPoints(): Promise<void> {
  const installed = await readFile(join(dist, "node_modules/mosaik/package.json"), "utf8");
  const { exports }: { exports: object } = JSON.parse(installed);
  for (const subpath of Object.keys(exports).filter((one) => one !== "./package.json")) {
    const file = join(dist, subpath === "." ? "index" : subpath);
    const code = `export * from "${posix.join("mosaik", subpath)}";\n`;
    await mkdir(dirname(file), { recursive: true });
    await writeFile(`${file}.js`, code);
    await writeFile(`${file}.d.ts`, code);
  }
}

async function removeLeftovers(): Promise<void> {
  // npm would obey the ignore files of the installed packages when it packs the folder, and drop some of their code.
  const patterns = ["vendor", "package-lock.json", "node_modules/**/.{git,npm}ignore"];
  for (const path of globSync(patterns, { cwd: dist })) {
    await rm(join(dist, path), { recursive: true });
  }
  await writeFile(join(dist, "package.json"), manifest); // npm has listed the tarballs in it.
}

async function exportEntryPoints(): Promise<void> {
  const file = join(root, "package.json");
  const unbuilt: { exports: object } = JSON.parse(await readFile(file, "utf8"));
  const exports = { ...unbuilt.exports, ".": "./dist/index.js", "./*": "./dist/*.js" };
  await writeFile(file, `${JSON.stringify({ ...unbuilt, exports }, null, 2)}\n`);
}

await rm(dist, { recursive: true, force: true });
await mkdir(dist);
await writeFile(join(dist, "package.json"), manifest);
await installPackages(dist);
await writeEntryPoints();
await removeLeftovers();
await exportEntryPoints();
