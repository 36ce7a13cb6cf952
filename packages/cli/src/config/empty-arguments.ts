import type { CommandUnknownOpts as Command } from "@commander-js/extra-typings";
import { CliError } from "../errors.ts";

/** The arguments that `lock` and `collections watch` pass on to another program. */
const passedOn = ["command", "rest"];
/** With `--codec raw`, these are sent as they are, and may be empty. */
const payloads = ["value", "item"];

/**
 * Refuses an empty string on the command line. It usually comes from a shell variable that is not set, and as a prefix
 * or a filter it would select everything. The empty key of a collection is written as JSON: `'""'`.
 *
 * @throws `USAGE`.
 */
export function refuseEmptyArguments(command: Command): void {
  for (const [at, argument] of command.registeredArguments.entries()) {
    const name = argument.name();
    const isRaw = payloads.includes(name) && command.getOptionValue("codec") === "raw";
    if (!passedOn.includes(name) && !isRaw)
      refuseEmpty(`the argument <${name}>`, command.processedArgs[at]);
  }
  for (const option of command.options)
    refuseEmpty(`the option ${option.long}`, command.getOptionValue(option.attributeName()));
}

/** @throws `USAGE` for an empty string, or a list with one. */
export function refuseEmpty(what: string, given: unknown): void {
  if (![given].flat().includes("")) return;
  throw new CliError("USAGE", `${what} is an empty string, so nothing was done`, {
    hint: `check that its shell variable is set, or leave it out; an empty key or value is written '""' in JSON`,
  });
}
