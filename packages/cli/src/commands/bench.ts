import { createCommand, Option } from "@commander-js/extra-typings";
import { joining, parseCount, parseDuration, parseSize } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** `bench`: how fast a network is. */
export function benchCommand(environment: Environment) {
  return createCommand("bench")
    .description("measure the performance of a live network")
    .addCommand(stream(environment))
    .addCommand(group(environment))
    .addCommand(discovery(environment));
}

function stream(environment: Environment) {
  return joining(createCommand("stream"))
    .description("measure throughput and latency of a stream")
    .option("--producers <number>", "number of producers (default: 1)", parseCount)
    .option("--consumers <number>", "number of consumers (default: 3)", parseCount)
    .option("--size <bytes>", "size of an item (default: 256)", parseSize)
    .option("--duration <duration>", "how long to measure (default: 10s)", parseDuration)
    .addOption(
      new Option("--codec <codec>", "encoding of items (default: superjson)").choices([
        "superjson",
        "msgpack",
        "raw",
      ] as const),
    )
    .action(async (options) => {
      const { benchStream } = await import("../bench.ts");
      await benchStream(environment, options);
    });
}

function group(environment: Environment) {
  return joining(createCommand("group"))
    .description("measure throughput and latency of commands in a new group")
    .option("--members <number>", "number of members (default: 3)", parseCount)
    .option("--clients <number>", "number of concurrent commands (default: 8)", parseCount)
    .option("--duration <duration>", "how long to measure (default: 10s)", parseDuration)
    .action(async (options) => {
      const { benchGroup } = await import("../bench.ts");
      await benchGroup(environment, options);
    });
}

function discovery(environment: Environment) {
  return joining(createCommand("discovery"))
    .description("measure how long new nodes need to discover each other")
    .option("--nodes <number>", "number of nodes to start (default: 20)", parseCount)
    .action(async (options) => {
      const { benchDiscovery } = await import("../bench.ts");
      await benchDiscovery(environment, options);
    });
}
