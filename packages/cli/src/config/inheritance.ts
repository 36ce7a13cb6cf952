// Which options a command inherits if they are not on its command line.
//
// The environment and the config file are shared with the node beside which a command runs, as with
// `kubectl exec`. A context belongs to the operator.

import type { CommandUnknownOpts as Command, Option } from "@commander-js/extra-typings";
import { optionGroups } from "./options.ts";

/** A place other than the command line in which an option can be set. */
export type SourceKind = "environment" | "config-file" | "context";

/** The sources that a command shares with the node beside it. */
export const sharedSources: readonly SourceKind[] = ["environment", "config-file"];

/** All sources, with the highest precedence first. */
export const allSources: readonly SourceKind[] = [...sharedSources, "context"];

/** The commands that are themselves the node which the environment describes. */
export const nodeCommands: readonly string[] = ["node", "relay", "gateway"];

/**
 * The options that say who a node is and where it is reached. With the key of a running node, a
 * command would replace that node in the catalog, and with its port the command could not start.
 */
export const identityOptions: readonly string[] = [
  "listen",
  "announce",
  "tag",
  "key-file",
  "ticket-file",
];

/** These are inherited even if the help lists them among a command's own options. */
const alwaysInherited = ["network", "context", "timeout", "authority-key", "issuer-key"];

/** The sources from which a command takes one of its options, with the highest precedence first. */
export function sourcesFor(command: Command, option: Option): readonly SourceKind[] {
  const name = option.name();
  if (nodeCommands.includes(command.name())) return allSources;
  if (identityOptions.includes(name)) return ["context"];
  const group = option.helpGroupHeading;
  if (group === optionGroups.connection || group === optionGroups.output) return allSources;
  if (alwaysInherited.includes(name)) return allSources;
  if (command.name() === "doctor" && name === "dir") return allSources;
  // The rest decide what the command does. The `MOSAIK_SPACE` of a data node must not narrow a
  // backup, and its `MOSAIK_QUOTA` must not end up in a ticket.
  return [];
}
