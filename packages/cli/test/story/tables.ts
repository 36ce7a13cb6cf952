// The commands that print tables, and what each must show however narrow the terminal is.

import type { CommandUnknownOpts as AnyCommand } from "@commander-js/extra-typings";
import { withSubcommands } from "../../src/config/options.ts";
import { processEnvironment } from "../../src/environment.ts";
import { createProgram } from "../../src/program.ts";
import { dataNodeNames, groupNames, names, stepNames, streamNames } from "./shop.ts";

/** Every command that does something, by its words, such as `peers ls`. */
export const commands: ReadonlyMap<string, AnyCommand> = new Map(
  withSubcommands(createProgram(processEnvironment(new AbortController().signal)))
    .filter((command) => command.commands.length === 0)
    .map((command) => [
      `${command.parent?.name()} ${command.name()}`.replace(/^mosaik /, ""),
      command,
    ]),
);

/** A command line, with the names that it must print. */
export type Table = readonly [line: string, ...shown: readonly string[]];

const [db1, db2, db3] = dataNodeNames;

/** The tables that say something else while a data node is away. */
export const outageTables: readonly Table[] = [
  ["peers ls", ...dataNodeNames],
  [`peers show ${db3}`, db3],
  ["groups ls", ...groupNames],
  [`groups status ${groupNames[0]}`, ...dataNodeNames],
  ["data status", ...dataNodeNames],
];

export const tables: readonly Table[] = [
  ...outageTables,
  [`peers why ${db1} ${db3}`, "the nodes are connected"],
  [`peers ping ${db2} --count 1`, db2],
  ["streams ls", ...streamNames],
  [`streams show ${streamNames[0]}`, ...dataNodeNames],
  ["functions ls", names.function],
  [`functions call ${names.function} --all`, ...dataNodeNames],
  [`groups log ${groupNames[0]}`, "configuration"],
  [`groups configure ${groupNames[0]}`, "voters"],
  ["data locks", names.schedule, db1],
  ["data schedules", names.schedule],
  ["collections ls", names.map, names.queue, names.log],
  [`collections keys ${names.map}`, "apple"],
  [`collections configure ${names.log}`, "retain"],
  ["queues ls", names.queue],
  [`queues jobs ${names.queue}`, "trip-0", "trip-1"],
  [`queues show ${names.queue} trip-0`, ...stepNames],
  ["event-logs ls", names.log],
  [`event-logs show ${names.log}`, names.consumerGroup, names.view],
  [`event-logs read ${names.log}`],
  ["status", "healthy"],
  ["doctor", "network"],
  ["names peers", ...dataNodeNames],
  ["context ls", db1],
  [`context show ${db1}`],
  [`context validate ${db1}`],
  ["config show --sources", "MOSAIK_NETWORK"],
  ["explain", "NO_QUORUM"],
  ["explain NO_QUORUM", "mosaik data status"],
  ["version"],
];

/** The story follows these two while they run. */
export const liveTables: readonly string[] = ["top", "events"];

/** The commands that serve, that change something and confirm it in a sentence, or that print data for programs. */
export const withoutTables: readonly string[] = [
  ...[
    "init",
    "node",
    "relay",
    "gateway",
    "inspect",
    "lock",
    "keygen",
    "id",
    "metrics",
    "completion",
  ],
  ...["debug bundle", "outbox bind"],
  ...within("tickets", "issue revoke verify inspect invite"),
  ...within("peers", "watch graph dismiss ban"),
  ...within("streams", "sub pub"),
  ...within("topics", "sub pub"),
  ...within("groups", "leader step-down query backup keep recover restore"),
  ...within("data", "can-stop drain end-lease move backup restore recover recreate retire"),
  ...within("collections", "get export watch set delete import drop"),
  ...within("queues", "add signal retry restart promote cancel remove pause drain resume"),
  ...within("event-logs", "append seek delete-group"),
  ...within("context", "add select edit remove"),
];

function within(area: string, subcommands: string): string[] {
  return subcommands.split(" ").map((name) => `${area} ${name}`);
}
