// `pnpm new DIR [--template NAME]` creates a project with `mosaik init`, and installs the packages of this
// repository into it as they would be published. They are kept in its folder `vendor`, where containers find them.
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { CommandError, run } from "../src/run.ts";
import { installPackages } from "../src/vendor.ts";

async function createProject(folder: string, template: string): Promise<void> {
  // This comes first, so that a wrong template or a folder in use is reported before the build.
  const init = ["packages/cli/src/bin.ts", "init", folder, `--template=${template}`];
  const printed = await run(process.execPath, ["--conditions=mosaik-source", ...init]);
  const { next }: { next: readonly string[] } = JSON.parse(printed); // into a pipe, it prints JSON

  await installPackages(folder);

  const steps = next.filter((step) => step !== "npm install");
  console.log(`\n${steps.join("\n")}`);
}

function readArguments(): { dir: string; template: string } {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { template: { type: "string", default: "minimal" } },
    });
    const [dir, ...others] = positionals;
    if (dir !== undefined && others.length === 0) return { dir, template: values.template };
  } catch {
    // An option is unknown or has no value, and the usage shows the right form.
  }
  console.error("usage: pnpm new DIR [--template NAME]");
  process.exit(2);
}

const { dir, template } = readArguments();
try {
  // pnpm runs scripts in the root of the repository, and passes on where it was called.
  await createProject(resolve(process.env["INIT_CWD"] ?? ".", dir), template);
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
