// A command that a hint advises must reach the same network as the command that printed the hint.

import type { CommandUnknownOpts as AnyCommand, Option } from "@commander-js/extra-typings";
import { quoteForShell } from "@mosaik/primitives/internal";
import { identityOptions, nodeCommands } from "../config/inheritance.ts";
import { programOf, secretOf } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { bareCommand } from "./wrap.ts";

/** The options that say where a network is and how to get in, apart from those of its secret and its read key. */
const connectionOptions: readonly string[] = [
  "network",
  "seed",
  "context",
  "mdns",
  "admit",
  "authority",
  "open-network",
  "key-file",
  "ticket-file",
  "authority-key",
];

/** Text in quotes is a name or a value. It is matched first, so that nothing in it counts as a command. */
const quotedOrCommand = new RegExp(
  String.raw`(?<!\w)'[^']*'(?!\w)|(?<!\w)"[^"]*"(?!\w)|(${bareCommand})`,
  "g",
);
const shellWord = /(?:'[^']*'|"[^"]*"|\\.|\S)+/g;

/**
 * Adds the connection options of the running command to the commands in a hint, a remedy or a notice. Never pass a
 * stored value or the message of an error, which may quote one.
 */
export function completeAdvice({ runningCommand }: Environment, advice: string): string {
  const running = runningCommand?.();
  if (running === undefined) return advice;
  return advice.replace(quotedOrCommand, (text, command: string | undefined) =>
    command === undefined ? text : completeCommand(running, command),
  );
}

function completeCommand(running: AnyCommand, text: string): string {
  const matches = [...text.matchAll(shellWord)];
  const dashes = matches.find(([word]) => word === "--");
  const end = text.slice(0, dashes?.index).trimEnd().length;
  const words = matches.filter(({ index }) => index < end).map(([word]) => word);
  const advised = commandNamed(programOf(running), words.slice(1));
  // With the key of a running node, a command would replace that node.
  const involvesNode = [running, advised].some((one) => nodeCommands.includes(one.name()));
  const added = running.options
    .filter(isConnectionOption)
    .filter((option) => running.getOptionValueSource(option.attributeName()) === "cli")
    .filter((option) => !(involvesNode && identityOptions.includes(option.name())))
    .filter(({ long }) => advised.options.some((option) => option.long === long))
    .filter(({ long, short }) => !words.some((word) => word === long || word === short))
    .flatMap((option) => wordsOf(option, running.getOptionValue(option.attributeName())));
  return [text.slice(0, end), ...added].join(" ") + text.slice(end);
}

function commandNamed(parent: AnyCommand, [name, ...rest]: readonly string[]): AnyCommand {
  const child = parent.commands.find((one) => one.name() === name);
  return child === undefined ? parent : commandNamed(child, rest);
}

function isConnectionOption(option: Option): boolean {
  const secret = secretOf(option);
  return secret === "secret" || secret === "read-key" || connectionOptions.includes(option.name());
}

/** An option as it is typed, with capitals in place of a secret. */
function wordsOf(option: Option, value: unknown): string[] {
  const name = option.name();
  if (option.isBoolean()) return [`--${name}`];
  if (secretOf(option) === name) return [`--${name}`, name.toUpperCase().replace("-", "_")];
  // An invite may contain the secret, even one that is too damaged to be read.
  const shown = (text: string): string =>
    /mosaik:(?!\d{1,5}$)/.test(text) ? "INVITE" : quoteForShell(text);
  return [value].flat().flatMap((one) => [`--${name}`, shown(String(one))]);
}
