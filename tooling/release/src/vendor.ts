import { basename, join } from "node:path";
import { buildPackages } from "./build.ts";
import { run } from "./run.ts";
import { packAll } from "./tarball.ts";
import { root } from "./workspace.ts";

/** Builds all published packages, packs them into the folder `vendor` of a project, and installs them with npm. */
export async function installPackages(project: string): Promise<void> {
  console.log("Building the packages. The first time, this takes a few minutes.");
  await buildPackages(root);
  const tarballs = await packAll(join(project, "vendor"));

  console.log(`Installing them into ${project}.`);
  const files = tarballs.map(({ file }) => `./vendor/${basename(file)}`);
  await run("npm", ["install", "--no-audit", "--no-fund", ...files], { cwd: project });
}
