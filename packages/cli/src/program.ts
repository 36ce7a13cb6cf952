import {
  type CommandUnknownOpts as AnyCommand,
  CommanderError,
  createCommand,
  Help,
} from "@commander-js/extra-typings";
import { createCommands } from "./commands/all-commands.ts";
import { refuseEmptyArguments } from "./config/empty-arguments.ts";
import { optionGroups, withSubcommands } from "./config/options.ts";
import { fillFromSources } from "./config/sources.ts";
import type { Environment } from "./environment.ts";
import { exitCodes } from "./exit.ts";
import { notice } from "./output/printer.ts";
import { wrapFor } from "./output/wrap.ts";
import { version } from "./version.ts";

/** The tree of all commands. The code of a command is loaded when it runs. */
export function createProgram(environment: Environment): AnyCommand {
  const program: AnyCommand = createCommand("mosaik")
    .description("Run, inspect and troubleshoot mosaik networks.")
    .version(version, "-V, --version", "print the version")
    .addHelpText("after", footer);
  for (const command of createCommands(environment)) {
    program.addCommand(command, { hidden: command.name() === "names" }); // only completion calls it
  }
  program.hook("preAction", (_, command) => refuseEmptyArguments(command));
  program.hook("preAction", (_, command) =>
    fillFromSources(environment, command, (text) => notice(environment, {}, text)),
  );
  for (const command of withSubcommands(program)) {
    command
      .configureHelp({ groupItems: ownFirst, minWidthToWrap: 20 })
      .exitOverride()
      .helpCommand(false)
      .configureOutput({
        writeOut: (text) =>
          void environment.stdout.write(
            wrapFor({ columns: helpWidthOf(environment.stdout) }, text),
          ),
        writeErr: (text) =>
          void environment.stderr.write(
            wrapFor({ columns: helpWidthOf(environment.stderr) }, text),
          ),
        outputError: () => {}, // run() prints errors
        getOutHelpWidth: () => helpWidthOf(environment.stdout),
        getErrHelpWidth: () => helpWidthOf(environment.stderr),
        getOutHasColors: () => false,
        getErrHasColors: () => false,
      });
  }
  return program;
}

/** Help is wrapped in a pipe too, because it is read in a pager. */
function helpWidthOf({ columns }: Environment["stdout"]): number {
  return columns || 80;
}

/** Groups options for help, those of the command itself first. */
const ownFirst: Help["groupItems"] = (unsorted, visible, groupOf) => {
  const groups = new Help().groupItems(unsorted, visible, groupOf);
  const own = groups.get(optionGroups.own);
  return own === undefined ? groups : new Map([[optionGroups.own, own], ...groups]);
};

const footer =
  "\nConnection and output options can also come from MOSAIK_<OPTION> variables, ./mosaik.config.json " +
  "or a context, in that order of precedence. So can all options of node, relay and gateway. Other " +
  "commands take --listen, --announce, --tag, --key-file and --ticket-file only as flags or from a " +
  "context. 'mosaik config show --sources' shows where each value comes from.\n" +
  "Exit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 unreachable, 5 no quorum, 6 refused, " +
  "7 unhealthy, 124 timed out, 130 interrupted, 143 terminated.";

/** Runs a command and returns its exit code. It reads and writes only through `given`. */
export async function run(args: readonly string[], given: Environment): Promise<number> {
  let begun: AnyCommand | undefined;
  const environment: Environment = { ...given, runningCommand: () => begun };
  const program = createProgram(environment);
  program.hook("preAction", (_, command) => {
    begun = command;
  });
  try {
    await program.parseAsync([...args], { from: "user" });
    return exitCodes.ok;
  } catch (error) {
    // Help was printed, so nothing else needs to be loaded.
    if (error instanceof CommanderError && error.exitCode === 0) return exitCodes.ok;
    const { exitCodeOf, reportError } = await import("./report-error.ts");
    reportError(environment, error, { args, options: begun?.opts() });
    return exitCodeOf(error);
  }
}
