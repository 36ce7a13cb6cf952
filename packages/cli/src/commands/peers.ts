import { createCommand, Option } from "@commander-js/extra-typings";
import {
  acting,
  collect,
  inspecting,
  joining,
  listing,
  parseCount,
  revoking,
} from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `peers` command. */
export function peersCommand(environment: Environment) {
  return createCommand("peers")
    .alias("catalog")
    .description("inspect the peers of a network")
    .addCommand(ls(environment))
    .addCommand(show(environment))
    .addCommand(ping(environment))
    .addCommand(watch(environment))
    .addCommand(graph(environment))
    .addCommand(why(environment))
    .addCommand(dismiss(environment))
    .addCommand(ban(environment));
}

function ban(environment: Environment) {
  return revoking(createCommand("ban"))
    .description("ban a peer from the network on all nodes")
    .argument("<id>", "peer's name, id or id prefix")
    .action(async (id, options) => {
      const { banPeer } = await import("../revoke.ts");
      await banPeer(environment, id, options);
    });
}

function dismiss(environment: Environment) {
  return acting(createCommand("dismiss"))
    .description("stop reporting a peer that disappeared and will not come back")
    .argument("<id>", "peer's name, id or id prefix")
    .action(async (id, options) => {
      const { dismissPeer } = await import("../peers/dismiss.ts");
      await dismissPeer(environment, id, options);
    });
}

function why(environment: Environment) {
  return inspecting(createCommand("why"))
    .description("explain why two peers are not connected")
    .argument("<id>", "first peer's name, id or id prefix")
    .argument("<other>", "second peer's name, id or id prefix")
    .option("--stream <name>", "stream that should flow between the two peers (default: any)")
    .action(async (one, other, options) => {
      const { why } = await import("../peers/connections.ts");
      await why(environment, [one, other], options);
    });
}

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the peers of the network")
    .option("--with-tag <tag>", "only peers with this tag; repeatable", collect)
    .option("--stream <name>", "only peers that produce this stream")
    .option("--group <id>", "only members of the group with this id or id prefix")
    .option("--stale", "only peers whose last announcement is overdue")
    .action(async (options) => {
      const { listPeers } = await import("../peers/list.ts");
      await listPeers(environment, options);
    });
}

function show(environment: Environment) {
  return inspecting(createCommand("show"))
    .description("show a peer's catalog entry, its signature, and which nodes dialled it")
    .argument("<id>", "peer's name, id or id prefix")
    .action(async (id, options) => {
      const { showPeer } = await import("../peers/show.ts");
      await showPeer(environment, id, options);
    });
}

function ping(environment: Environment) {
  return inspecting(createCommand("ping"))
    .description("measure the round-trip time to a peer")
    .argument("<id>", "peer's name, id or id prefix")
    .option("--count <number>", "number of requests (default: 5)", parseCount)
    .action(async (id, options) => {
      const { pingPeer } = await import("../peers/connections.ts");
      await pingPeer(environment, id, options);
    });
}

function watch(environment: Environment) {
  return joining(createCommand("watch"))
    .description("print peers as they join, change and leave (Ctrl-C to stop)")
    .action(async (options) => {
      const { watchPeers } = await import("../peers/watch.ts");
      await watchPeers(environment, options);
    });
}

function graph(environment: Environment) {
  return inspecting(createCommand("graph"))
    .description("print the connections between peers for Graphviz or Mermaid")
    .addOption(
      new Option("--as <language>", "graph format")
        .choices(["dot", "mermaid"] as const)
        .default("dot" as const),
    )
    .action(async (options) => {
      const { printGraph } = await import("../peers/connections.ts");
      await printGraph(environment, options);
    });
}
