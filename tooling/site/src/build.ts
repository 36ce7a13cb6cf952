// Builds the site into a folder: `pnpm site [FOLDER]`.
import { join, resolve } from "node:path";
import { build } from "vitepress";
import { writeReference } from "./reference.ts";

const site = join(import.meta.dirname, "..");
const root = join(site, "..", "..");
const outDir = resolve(process.argv[2] ?? join(site, "dist"));
process.chdir(root); // VitePress links Vue into node_modules there, where the pages find it
await writeReference(root);
await build(site, { outDir });
