import { createCommand, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { joining, nodeOptions, parseCount, parseDuration, parseSize } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `node` command. */
export function nodeCommand(environment: Environment) {
  return nodeOptions("node")
    .aliases(["bootstrap", "beacon"])
    .description("run a seed node, which with --dir is also a data node (Ctrl-C to stop)")
    .addOption(
      new Option(
        "--data <where>",
        "where it keeps the shared data (default: disk with --dir, otherwise none)",
      ).choices(["disk", "memory", "none"] as const),
    )
    .option(
      "--founders <number or tags>",
      "data nodes that start the key space together, such as 3 or db-1,db-2,db-3 (default: 3, or 1 without a secret and seeds)",
      parseFounders,
    )
    .option(
      "--quota <size>",
      "how much shared data it can hold, such as 20G; the smallest among the data nodes counts (default: 8G or a quarter of the disk; in memory a quarter of the heap)",
      parseSize,
    )
    .option("--relay", "also relay for nodes that cannot accept connections")
    .action(async (options) => {
      const { runNode } = await import("../node/run-node.ts");
      await runNode(environment, { ...options, relay: options.relay ?? false });
    });
}

function parseFounders(text: string): number | string[] {
  if (/^[-+\d.]+$/.test(text)) return parseCount(text);
  const tags = text.split(",").map((tag) => tag.trim());
  if (tags.includes(""))
    throw new InvalidArgumentError("expected a number, or tags with commas between them.");
  return tags;
}

/** The `relay` command. */
export function relayCommand(environment: Environment) {
  return nodeOptions("relay")
    .description("run a relay for nodes that cannot accept connections, such as browsers")
    .option(
      "--max-reservations <number>",
      "number of nodes that can use the relay (default: 1024)",
      parseCount,
    )
    .option(
      "--limit-bytes <size>",
      "bytes that a relayed connection may carry (default: unlimited)",
      parseSize,
    )
    .option(
      "--limit-duration <duration>",
      "lifetime of a relayed connection (default: unlimited)",
      parseDuration,
    )
    .option(
      "--limit-hourly <size>",
      "bytes that all relayed connections may carry in an hour (default: unlimited)",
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
    .argument("[where]", "invite, or address of a node")
    .option("--once", "print the current peers and exit")
    .action(async (where, options) => {
      const { joinNetwork } = await import("../peers/watch.ts");
      await joinNetwork(environment, where, options);
    });
}
