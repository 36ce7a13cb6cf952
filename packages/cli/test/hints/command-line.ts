// Finds the commands in a text, and parses them with the real tree of commands.

import {
  type CommandUnknownOpts as AnyCommand,
  type Argument,
  CommanderError,
  createCommand,
  type Option,
} from "@commander-js/extra-typings";
import { createCommands } from "../../src/commands/all-commands.ts";
import { withSubcommands } from "../../src/config/options.ts";
import { processEnvironment } from "../../src/environment.ts";

const program = createIdleProgram();
const firstWords = new Set(program.commands.flatMap((one) => [one.name(), ...one.aliases()]));

/** The tree of commands with actions that do nothing. */
function createIdleProgram(): AnyCommand {
  const root: AnyCommand = createCommand("mosaik");
  for (const command of createCommands(processEnvironment(new AbortController().signal)))
    root.addCommand(command);
  for (const command of withSubcommands(root)) {
    command.exitOverride().configureOutput({ writeOut: () => {}, writeErr: () => {} });
    if (command.commands.length === 0) command.action(() => {});
    for (const taker of [...command.options, ...command.registeredArguments]) allowCapitals(taker);
  }
  return root;
}

/** Lets a placeholder such as DURATION pass where a number or a choice is expected. */
function allowCapitals(taker: Option | Argument): void {
  const { parseArg } = taker as { parseArg?: (text: string, before: unknown) => unknown }; // untyped
  if (parseArg === undefined) return;
  Object.assign(taker, {
    parseArg: (text: string, before: unknown) =>
      /^([A-Z][A-Z_-]*|‹\w+›)$/.test(text) ? before : parseArg(text, before),
  });
}

/**
 * Returns the commands in a text. A command ends with the quotes around it, or else with its clause. After "run" or a
 * backtick, any word counts as a command, so that a mistyped one is found too.
 */
export function commandsIn(text: string): string[] {
  return [...text.matchAll(/(?<![\w@/.-])mosaik ([a-z][\w-]*)/g)].flatMap((match) => {
    const before = text.slice(0, match.index);
    if (!firstWords.has(match[1] ?? "") && !/(`|\brun )$/.test(before)) return [];
    const rest = text.slice(match.index);
    const quote = /[`'"]$/.exec(before)?.[0];
    if (quote !== undefined) return rest.split(quote, 1);
    return /^(?:'[^'\n]*'|(?![,;.](?:\s|$))[^)\n`'])*/.exec(rest)?.[0].trim() ?? [];
  });
}

/** Says why the program would refuse a command line, or returns `undefined` if it would run it. */
export function refusalOf(command: string): string | undefined {
  const words = command.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? [];
  const args = words.slice(1).map((word) => word.replaceAll(/'([^']*)'|"([^"]*)"/g, "$1$2"));
  if (/…|\.\.\.$/.test(command)) return "it has an ellipsis in place of a value";
  try {
    program.parse(args, { from: "user" });
    return undefined;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return undefined;
    return error.code === "commander.help" ? "it lacks a subcommand" : error.message;
  }
}
