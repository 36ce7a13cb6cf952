import { createArgument, createCommand, Option } from "@commander-js/extra-typings";
import { acting, inspecting, namedThings, printing, programOf } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { tutorialNames } from "../init/templates.ts";
import { version } from "../version.ts";

/** The `init` command. */
export function initCommand(environment: Environment) {
  return printing(createCommand("init"))
    .description("create a project from a template")
    .argument("[dir]", "folder to create; must be empty or not exist yet")
    .addOption(
      new Option("--template <name>", "template to use").choices([
        "stream",
        "group",
        "collection",
        "browser",
        "backend",
        ...tutorialNames,
      ] as const),
    )
    .addOption(
      new Option("--pm <name>", "package manager").choices(["npm", "pnpm", "yarn", "bun"] as const),
    )
    .action(async (dir, options) => {
      const { init } = await import("../init/init.ts");
      await init(environment, dir, options);
    });
}

/** The `context` command. */
export function contextCommand(environment: Environment) {
  return createCommand("context")
    .description("manage contexts, which are saved settings for a network")
    .addCommand(add(environment))
    .addCommand(ls(environment))
    .addCommand(select(environment))
    .addCommand(show(environment))
    .addCommand(edit(environment))
    .addCommand(rm(environment))
    .addCommand(validate(environment));
}

function add(environment: Environment) {
  return acting(createCommand("add"))
    .description("save the given options as a context")
    .argument("<name>", "name of the context")
    .action(async (name, options, command) => {
      const { addContext } = await import("../config/show.ts");
      addContext(environment, name, options, command);
    });
}

function ls(environment: Environment) {
  return printing(createCommand("ls"))
    .description("list the contexts")
    .action(async (options) => {
      const { listContexts } = await import("../config/show.ts");
      listContexts(environment, options);
    });
}

function select(environment: Environment) {
  return printing(createCommand("select"))
    .description("make a context the default")
    .argument("<name>", "name of the context")
    .action(async (name) => {
      const { selectContext } = await import("../config/sources.ts");
      selectContext(environment, name);
    });
}

function show(environment: Environment) {
  return printing(createCommand("show"))
    .description("print a context, without its secrets")
    .argument("[name]", "name of the context (default: the selected context)")
    .action(async (name, options) => {
      const { showContext } = await import("../config/show.ts");
      showContext(environment, name, options);
    });
}

function edit(environment: Environment) {
  return printing(createCommand("edit"))
    .description("open a context in $VISUAL or $EDITOR")
    .argument("<name>", "name of the context")
    .action(async (name) => {
      const { editContext } = await import("../config/show.ts");
      await editContext(environment, name);
    });
}

function rm(environment: Environment) {
  return printing(createCommand("rm"))
    .description("delete a context")
    .argument("<name>", "name of the context")
    .option("-y, --yes", "do not ask for confirmation")
    .action(async (name, options) => {
      const { forgetContext } = await import("../config/show.ts");
      await forgetContext(environment, name, options);
    });
}

function validate(environment: Environment) {
  return printing(createCommand("validate"))
    .description("check the fields of a context")
    .argument("[name]", "name of the context (default: the selected context)")
    .option("--connect", "also check that its network can be joined")
    .action(async (name, options, command) => {
      const { validateContext } = await import("../config/show.ts");
      await validateContext(environment, name, options, programOf(command));
    });
}

/** The `config` command. */
export function configCommand(environment: Environment) {
  const show = acting(createCommand("show"))
    .description("print the effective settings")
    .option("--sources", "also print where each setting comes from")
    .action(async (options, command) => {
      const { showConfig } = await import("../config/show.ts");
      showConfig(environment, options, command);
    });
  return createCommand("config").description("show the effective settings").addCommand(show);
}

/** The `completion` command. */
export function completionCommand(environment: Environment) {
  return createCommand("completion")
    .description("print the completion script for a shell")
    .argument("<shell>", "bash, zsh or fish")
    .action(async (shell, _, command) => {
      const { printCompletion } = await import("../completion.ts");
      printCompletion(environment, shell, programOf(command));
    });
}

/** The `names` command, which completion scripts call. */
export function namesCommand(environment: Environment) {
  return inspecting(createCommand("names"))
    .description("print the names of all peers, groups, streams or collections")
    .addArgument(createArgument("<kind>", "what to list").choices(namedThings))
    .action(async (kind, options) => {
      const { printNames } = await import("../names.ts");
      await printNames(environment, kind, options);
    });
}

/** The `explain` command. */
export function explainCommand(environment: Environment) {
  return printing(createCommand("explain"))
    .description("explain an error code and what to do about it")
    .argument("[code]", "error code (default: list all codes)")
    .action(async (code, options) => {
      const { explain } = await import("../explain.ts");
      explain(environment, code, options);
    });
}

/** The `version` command. */
export function versionCommand(environment: Environment) {
  return printing(createCommand("version"))
    .description("print the versions of mosaik and Node.js")
    .action(async (options) => {
      const { Printer } = await import("../output/printer.ts");
      const platform = `${process.platform}-${process.arch}`;
      const facts = { mosaik: version, node: process.versions.node, platform };
      const line = `mosaik ${facts.mosaik}, Node.js ${facts.node}, ${platform}`;
      new Printer(environment, options, "value").one(facts, () => [[{ text: line }]], version);
    });
}
