import { createCommand, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { joining, nodeOptions, parseCount, parseDuration, parseSize } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `node` command. */
export function nodeCommand(environment: Environment) {
  return nodeOptions("node")
    .aliases(["bootstrap", "beacon"])
    .description("run a seed node, or with --dir a data node (Ctrl-C to stop)")
    .addOption(
      new Option(
        "--data <where>",
        "where to store the shared data (default: disk with --dir, otherwise none)",
      ).choices(["disk", "memory", "none"] as const),
    )
    .option(
      "--founders <number or tags>",
      "how many data nodes bootstrap the cluster, or their tags, such as 3 or db-1,db-2,db-3 (default: 3, or 1 if there is no secret and no seed)",
      parseFounders,
    )
    .option(
      "--quota <size>",
      "limit on the size of the shared data, such as 20G; the smallest quota of all data nodes applies (default: 8G or a quarter of the disk; in memory, a quarter of the heap)",
      parseSize,
    )
    .option("--relay", "also act as a relay for nodes that cannot accept connections")
    .action(async (options) => {
      const { runNode } = await import("../node/run-node.ts");
      await runNode(environment, { ...options, relay: options.relay ?? false });
    });
}

function parseFounders(text: string): number | string[] {
  if (/^[-+\d.]+$/.test(text)) return parseCount(text);
  const tags = text.split(",").map((tag) => tag.trim());
  if (tags.includes(""))
    throw new InvalidArgumentError("expected a number or a comma-separated list of tags.");
  return tags;
}

/** The `relay` command. */
export function relayCommand(environment: Environment) {
  return nodeOptions("relay")
    .description("run a relay for nodes that cannot accept connections, such as browsers")
    .option(
      "--max-reservations <number>",
      "maximum number of nodes that use the relay (default: 1024)",
      parseCount,
    )
    .option(
      "--limit-bytes <size>",
      "maximum bytes per relayed connection (default: unlimited)",
      parseSize,
    )
    .option(
      "--limit-duration <duration>",
      "maximum lifetime of a relayed connection (default: unlimited)",
      parseDuration,
    )
    .option(
      "--limit-hourly <size>",
      "maximum bytes per hour over all relayed connections (default: unlimited)",
      parseSize,
    )
    .action(async (options) => {
      const { runRelay } = await import("../node/run-node.ts");
      await runRelay(environment, options);
    });
}

/** The `join` command. */
export function joinCommand(environment: Environment) {
  return joining(createCommand("join"))
    .description("join a network and print its peers as they come and go")
    .argument("[where]", "an invite, or the address of a node")
    .option("--once", "print the current peers and exit")
    .action(async (where, options) => {
      const { joinNetwork } = await import("../peers/watch.ts");
      await joinNetwork(environment, where, options);
    });
}
