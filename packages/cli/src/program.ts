import {
  type CommandUnknownOpts as AnyCommand,
  CommanderError,
  createCommand,
  Help,
} from "@commander-js/extra-typings";
import { collectionsCommand } from "./commands/collections.ts";
import { dataCommand, lockCommand } from "./commands/data.ts";
import {
  debugCommand,
  doctorCommand,
  eventsCommand,
  inspectCommand,
  metricsCommand,
  statusCommand,
  topCommand,
} from "./commands/diagnostics.ts";
import { examples } from "./commands/examples.ts";
import { functionsCommand } from "./commands/functions.ts";
import { gatewayCommand } from "./commands/gateway.ts";
import { groupsCommand } from "./commands/groups.ts";
import { idCommand, keygenCommand, ticketCommand } from "./commands/keys.ts";
import { joinCommand, nodeCommand, relayCommand } from "./commands/node.ts";
import { peersCommand } from "./commands/peers.ts";
import { queueCommand } from "./commands/queue.ts";
import {
  completionCommand,
  configCommand,
  contextCommand,
  explainCommand,
  initCommand,
  namesCommand,
  versionCommand,
} from "./commands/setup.ts";
import { streamsCommand } from "./commands/streams.ts";
import { optionGroups, withSubcommands } from "./config/options.ts";
import { fillFromSources } from "./config/sources.ts";
import type { Environment } from "./environment.ts";
import { exitCodes } from "./exit.ts";
import { version } from "./version.ts";

/** The tree of all commands. The code of a command is loaded when it runs. */
export function createProgram(environment: Environment): AnyCommand {
  const program: AnyCommand = createCommand("mosaik")
    .description("Run, inspect and troubleshoot mosaik networks.")
    .version(version, "-V, --version", "print the version")
    .addHelpText("after", footer);
  const commands = [
    initCommand,
    nodeCommand,
    relayCommand,
    gatewayCommand,
    joinCommand,
    keygenCommand,
    idCommand,
    ticketCommand,
    peersCommand,
    streamsCommand,
    functionsCommand,
    groupsCommand,
    dataCommand,
    collectionsCommand,
    queueCommand,
    lockCommand,
    statusCommand,
    topCommand,
    eventsCommand,
    doctorCommand,
    inspectCommand,
    debugCommand,
    metricsCommand,
    contextCommand,
    configCommand,
    completionCommand,
    explainCommand,
    versionCommand,
  ];
  for (const make of commands) program.addCommand(make(environment));
  program.addCommand(namesCommand(environment), { hidden: true });
  program.hook("preAction", (_, command) => fillFromSources(environment, command));
  for (const command of withSubcommands(program)) {
    const shown = examples[pathOf(command)] ?? [];
    if (shown.length > 0) {
      const title = shown.length === 1 ? "Example" : "Examples";
      command.addHelpText("after", `\n${title}:\n${shown.map((one) => `  ${one}`).join("\n")}`);
    }
    command
      .configureHelp({ groupItems: ownFirst })
      .exitOverride()
      .helpCommand(false)
      .configureOutput({
        writeOut: (text) => void environment.stdout.write(text),
        writeErr: (text) => void environment.stderr.write(text),
        outputError: () => {}, // run() prints errors
        getOutHelpWidth: () => environment.stdout.columns ?? 80,
        getErrHelpWidth: () => environment.stderr.columns ?? 80,
        getOutHasColors: () => false,
        getErrHasColors: () => false,
      });
  }
  return program;
}

/** The words of a command after `mosaik`. */
function pathOf(command: AnyCommand): string {
  const { parent } = command;
  return parent === null ? "" : `${pathOf(parent)} ${command.name()}`.trim();
}

/** Groups options for help, those of the command itself first. */
const ownFirst: Help["groupItems"] = (unsorted, visible, groupOf) => {
  const groups = new Help().groupItems(unsorted, visible, groupOf);
  const own = groups.get(optionGroups.own);
  return own === undefined ? groups : new Map([[optionGroups.own, own], ...groups]);
};

const footer = `
Options can also come from MOSAIK_<OPTION> variables, ./mosaik.config.json or a context,
in that order of precedence. 'mosaik config show --sources' shows where each value comes from.
Exit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 unreachable, 5 no quorum, 6 refused,
7 unhealthy, 124 timed out, 130 interrupted.`;

/** Runs a command and returns its exit code. It reads and writes only through `environment`. */
export async function run(args: readonly string[], environment: Environment): Promise<number> {
  const program = createProgram(environment);
  let begun: { opts(): object } | undefined;
  program.hook("preAction", (_, command) => {
    begun = command;
  });
  try {
    await program.parseAsync([...args], { from: "user" });
    return exitCodes.ok;
  } catch (error) {
    // Help was printed, so nothing else needs to be loaded.
    if (error instanceof CommanderError && error.exitCode === 0) return exitCodes.ok;
    const { exitCodeOf } = await import("./report-error.ts");
    const exitCode = exitCodeOf(error);
    if (exitCode !== exitCodes.ok) {
      const { reportError } = await import("./report-error.ts");
      await reportError(environment, error, { args, options: begun?.opts() });
    }
    return exitCode;
  }
}
