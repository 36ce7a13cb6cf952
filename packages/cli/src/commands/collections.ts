import { type CommandUnknownOpts, createCommand } from "@commander-js/extra-typings";
import { acting, inspecting, listing, parseCount } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

/** The `collections` command. */
export function collectionsCommand(environment: Environment) {
  return createCommand("collections")
    .description("inspect and edit the collections that nodes share")
    .addCommand(ls(environment))
    .addCommand(info(environment))
    .addCommand(get(environment))
    .addCommand(keys(environment))
    .addCommand(exporting(environment))
    .addCommand(watch(environment))
    .addCommand(put(environment))
    .addCommand(del(environment))
    .addCommand(importing(environment));
}

const nameText = "name of the collection, or the start of its id";
const keyText = "key as JSON or plain text; for a list the index";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the collections and whether their replicas agree")
    .action(async (options) => {
      const { listCollections } = await import("../collections/show.ts");
      await listCollections(environment, options);
    });
}

function info(environment: Environment) {
  return inspecting(createCommand("info"))
    .description("print the replicas of a collection with their versions and hashes")
    .argument("<name>", nameText)
    .action(async (name, options) => {
      const { collectionInfo } = await import("../collections/show.ts");
      await collectionInfo(environment, name, options);
    });
}

function get(environment: Environment) {
  return inspecting(createCommand("get"))
    .description("print a value from the leader's replica; exits with 3 if there is none")
    .argument("<name>", nameText)
    .argument("[key]", keyText)
    .action(async (name, key, options) => {
      const { getItem } = await import("../collections/read.ts");
      await getItem(environment, { name, key }, options);
    });
}

function keys(environment: Environment) {
  return inspecting(createCommand("keys"))
    .description("print the keys of a collection")
    .argument("<name>", nameText)
    .option("--prefix <text>", "only keys that start with this")
    .option("--limit <number>", "largest number of items to print", parseCount)
    .action(async (name, options) => {
      const { listKeys } = await import("../collections/read.ts");
      await listKeys(environment, name, options);
    });
}

function exporting(environment: Environment) {
  return inspecting(createCommand("export"))
    .description("print the items of a collection, one per line, for import")
    .argument("<name>", nameText)
    .option("--prefix <text>", "only keys that start with this")
    .option("--limit <number>", "largest number of items to print", parseCount)
    .action(async (name, options) => {
      const { exportItems } = await import("../collections/read.ts");
      await exportItems(environment, name, options);
    });
}

function watch(environment: Environment) {
  return inspecting(createCommand("watch"))
    .description("print the items of a collection and every change (Ctrl-C to stop)")
    .usage("[options] <name> [key] [-- command...]")
    .argument("<name>", nameText)
    .argument("[rest...]", `${keyText}; after --: a command to run for each change instead`)
    .option("--prefix <text>", "only keys that start with this")
    .action(async (name, rest, options, command) => {
      const after = behindDashes(command);
      const [key, ...more] = rest.slice(0, rest.length - after.length);
      if (more.length > 0) throw new CliError("USAGE", `unexpected arguments: ${more.join(" ")}`);
      const { watchCollection } = await import("../collections/read.ts");
      await watchCollection(environment, { name, key, command: after }, options);
    });
}

/** Arguments after `--` on the command line. */
function behindDashes(command: CommandUnknownOpts): readonly string[] {
  let root = command;
  while (root.parent !== null) root = root.parent;
  const { rawArgs } = root as CommandUnknownOpts & { readonly rawArgs: readonly string[] }; // untyped
  const at = rawArgs.indexOf("--");
  return at < 0 ? [] : rawArgs.slice(at + 1);
}

function put(environment: Environment) {
  return acting(createCommand("put"))
    .description("write an item to a collection")
    .argument("<name>", nameText)
    .argument("<key>", `${keyText}; for a cell the value`)
    .argument("[value]", "value as JSON or plain text; - for standard input")
    .option("--priority <number>", "priority of the item, in a priority queue", Number)
    .action(async (name, key, value, options) => {
      const { editItem } = await import("../collections/edit.ts");
      await editItem(
        environment,
        name,
        { kind: "put", key, value, priority: options.priority },
        options,
      );
    });
}

function del(environment: Environment) {
  return acting(createCommand("del"))
    .description("remove an item from a collection")
    .argument("<name>", nameText)
    .argument("[key]", keyText)
    .action(async (name, key, options) => {
      const { editItem } = await import("../collections/edit.ts");
      await editItem(environment, name, { kind: "remove", key }, options);
    });
}

function importing(environment: Environment) {
  return acting(createCommand("import"))
    .description("write the items on standard input, one per line, as printed by export")
    .argument("<name>", nameText)
    .action(async (name, options) => {
      const { importItems } = await import("../collections/edit.ts");
      await importItems(environment, name, options);
    });
}
