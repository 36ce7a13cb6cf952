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
    .description("list, call, serve and measure functions")
    .addCommand(ls(environment))
    .addCommand(call(environment))
    .addCommand(serve(environment))
    .addCommand(bench(environment));
}

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the functions, the nodes that serve them, rates, errors and durations")
    .action(async (options) => {
      const { listFunctions } = await import("../functions/list.ts");
      await listFunctions(environment, options);
    });
}

/** Adds the options of commands that call a function. */
function calling(command: Command) {
  return inspecting(command)
    .option("--peer <id>", "only on the node with this name or id, or the start of the id")
    .option("--with-tag <tag>", "only on nodes with this tag; repeatable", collect)
    .option(
      "--function-version <number>",
      "version of the function (default: the newest that is served)",
      parseCount,
    );
}

function call(environment: Environment) {
  return calling(createCommand("call"))
    .description("call a function and print its answer")
    .argument("<name>", "name of the function")
    .argument("[input]", "input as JSON; - for standard input, one item per line if it is streamed")
    .option("--all", "call it on all nodes that serve it")
    .action(async (name, input, options) => {
      const { callFunction } = await import("../functions/call.ts");
      await callFunction(environment, name, input, options);
    });
}

function serve(environment: Environment) {
  return joining(createCommand("serve"))
    .description(
      "serve a function by a command, which reads the input and prints the answer, both as JSON",
    )
    .argument("<name>", "name of the function")
    .argument("<command...>", "command and its arguments, after --")
    .option("--max-concurrent <number>", "calls that may run at the same time", parseCount)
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
    .description("call a function again and again, and print the rate and durations")
    .argument("<name>", "name of the function; its calls take effect")
    .argument("[input]", "input of every call as JSON; - for standard input")
    .option("--pending <number>", "calls that are pending at any time (default: 64)", parseCount)
    .option("--duration <duration>", "duration of the measurement (default: 10s)", parseDuration)
    .action(async (name, input, options) => {
      const { benchFunction } = await import("../functions/bench.ts");
      await benchFunction(environment, name, input, options);
    });
}
