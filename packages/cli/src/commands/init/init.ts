import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import type { PrintFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { Printer } from "../../output/printer.ts";
import { type InitChoices, type PackageTool, type Template, templateOf } from "./templates.ts";

/** Options of `init`. On a terminal it asks for those that are missing. */
export type InitOptions = PrintFlags & {
  readonly template?: Template | undefined;
  readonly pm?: PackageTool | undefined;
};

/** Writes a template to an empty folder and prints how to run it. */
export async function init(
  environment: Environment,
  dir: string | undefined,
  options: InitOptions,
): Promise<void> {
  const printer = new Printer(environment, options);
  const choice = await choose(environment, dir, options);
  const folder = resolve(environment.cwd, choice.dir);
  if (existsSync(folder) && readdirSync(folder).length > 0) {
    throw new CliError("FILE_ERROR", `${choice.dir} is not empty`, {
      hint: "choose another folder",
    });
  }
  const { files, run } = templateOf(choice.template, basename(folder));
  for (const [path, text] of Object.entries(files)) {
    const file = join(folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  const next = [`cd ${choice.dir}`, `${choice.pm} install`, ...run];
  printer.one({ ...choice, files: Object.keys(files), next }, () =>
    next.map((line) => [{ text: line }]),
  );
}

async function choose(
  environment: Environment,
  dir: string | undefined,
  options: InitOptions,
): Promise<InitChoices> {
  const { template, pm } = options;
  const isThere = environment.stdin.isTTY === true && environment.stdout.isTTY === true;
  if ((dir !== undefined && template !== undefined) || !isThere) {
    if (dir === undefined) throw new CliError("USAGE", "no folder was given: run mosaik init DIR");
    return { dir, template: template ?? "minimal", pm: pm ?? "npm" };
  }
  const { askChoices: ask } = await import("./ask.ts");
  return ask(environment, { dir, template, pm });
}
