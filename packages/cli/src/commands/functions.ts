import { type Command, createCommand, Option } from "@commander-js/extra-typings";
import {
  collect,
  inspecting,
  joining,
  listing,
  parseCount,
  parseDuration,
} from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `functions` command. */
export function functionsCommand(environment: Environment) {
  return createCommand("functions")
    .description("list, call, serve and benchmark functions")
    .addCommand(ls(environment))
    .addCommand(call(environment))
    .addCommand(serve(environment))
    .addCommand(bench(environment));
}

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the functions with their servers, call rates, errors and latencies")
    .action(async (options) => {
      const { listFunctions } = await import("../functions/list.ts");
      await listFunctions(environment, options);
    });
}

/** Adds the options of commands that call a function. */
function calling(command: Command) {
  return inspecting(command)
    .option("--peer <id>", "only on the node with this name, id or id prefix")
    .option("--with-tag <tag>", "only on nodes with this tag; repeatable", collect)
    .option(
      "--function-version <number>",
      "version of the function (default: the newest that is served)",
      parseCount,
    );
}

function call(environment: Environment) {
  return calling(createCommand("call"))
    .description("call a function and print its result")
    .argument("<name>", "name of the function")
    .argument("[input]", "input as JSON, or - for stdin (one item per line for a streaming input)")
    .option("--all", "call it on all nodes that serve it")
    .action(async (name, input, options) => {
      const { callFunction } = await import("../functions/call.ts");
      await callFunction(environment, name, input, options);
    });
}

function serve(environment: Environment) {
  return joining(createCommand("serve"))
    .description("serve a function with a command that reads JSON from stdin and prints JSON")
    .argument("<name>", "name of the function")
    .argument("<command...>", "command and its arguments, after --")
    .option("--max-concurrent <number>", "maximum number of concurrent calls", parseCount)
    .option("--function-version <number>", "version of the function (default: 1)", parseCount)
    .addOption(
      new Option("--codec <codec>", "encoding of values (default: superjson)").choices([
        "superjson",
        "json",
        "msgpack",
      ] as const),
    )
    .action(async (name, command, options) => {
      const { serveFunction } = await import("../functions/serve.ts");
      await serveFunction(environment, name, command, options);
    });
}

function bench(environment: Environment) {
  return calling(createCommand("bench"))
    .description("call a function repeatedly, and print its throughput and latency")
    .argument("<name>", "name of the function; the calls are real and have their usual effects")
    .argument("[input]", "input of every call as JSON, or - for stdin")
    .option("--pending <number>", "number of concurrent calls (default: 64)", parseCount)
    .option("--duration <duration>", "how long to measure (default: 10s)", parseDuration)
    .action(async (name, input, options) => {
      const { benchFunction } = await import("../functions/bench.ts");
      await benchFunction(environment, name, input, options);
    });
}
