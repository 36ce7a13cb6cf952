import { createCommand, Option } from "@commander-js/extra-typings";
import {
  collect,
  inspecting,
  listing,
  parseCount,
  parseDuration,
  parseSize,
} from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `streams` command. */
export function streamsCommand(environment: Environment) {
  return createCommand("streams")
    .description("inspect streams, publish and subscribe")
    .addCommand(ls(environment))
    .addCommand(show(environment))
    .addCommand(sub(environment))
    .addCommand(pub(environment));
}

function codecOption() {
  return new Option(
    "--codec <codec>",
    "encoding of items (default: the codec that the stream's nodes use)",
  ).choices(["superjson", "json", "msgpack", "raw"] as const);
}

const versionText = "version of the stream (default: the version that its nodes use)";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the streams and their rates")
    .action(async (options) => {
      const { listStreams } = await import("../streams/list.ts");
      await listStreams(environment, options);
    });
}

function show(environment: Environment) {
  return inspecting(createCommand("show"))
    .description("print the producers and consumers of a stream, and refused subscriptions")
    .argument("<name>", "stream's name or id prefix")
    .action(async (name, options) => {
      const { showStream } = await import("../streams/list.ts");
      await showStream(environment, name, options);
    });
}

function sub(environment: Environment) {
  return inspecting(createCommand("sub"))
    .description("subscribe to a stream and print its items")
    .argument("<name>", "name of the stream")
    .option("--peer <id>", "only from the peer with this name, id or id prefix")
    .option("--with-tag <tag>", "only from peers with this tag; repeatable", collect)
    .option(
      "--filter <condition>",
      "only items that match, such as 'celsius >= 21'; repeatable",
      collect,
    )
    .option("--schema <file>", "only items that match the schema that this module exports")
    .option("--limit <number>", "stop after this many items", parseCount)
    .option("--stream-version <number>", versionText, parseCount)
    .addOption(codecOption())
    .action(async (name, options) => {
      const { subscribe } = await import("../streams/sub.ts");
      await subscribe(environment, name, options);
    });
}

function pub(environment: Environment) {
  return inspecting(createCommand("pub"))
    .description("publish items to a stream")
    .argument("<name>", "name of the stream")
    .argument("[item]", "item as JSON, or - to read one item per line from stdin", "-")
    .option("--size <bytes>", "send text of this size instead of an item", parseSize)
    .option("--count <number>", "number of times to send the item", parseCount)
    .option("--interval <duration>", "time between items", parseDuration)
    .option(
      "--wait-subscribers <number>",
      "number of subscribers to wait for (default: 1)",
      parseCount,
    )
    .option("--stream-version <number>", versionText, parseCount)
    .addOption(codecOption())
    .action(async (name, item, options) => {
      const { publish } = await import("../streams/pub.ts");
      await publish(environment, { name, item }, options);
    });
}
