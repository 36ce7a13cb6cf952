import { type CommandUnknownOpts, createCommand } from "@commander-js/extra-typings";
import { acting, inspecting, listing, parseCount, parseDuration } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

/** The `collections` command. */
export function collectionsCommand(environment: Environment) {
  return createCommand("collections")
    .description("inspect and edit the shared collections")
    .addCommand(ls(environment))
    .addCommand(get(environment))
    .addCommand(keys(environment))
    .addCommand(exporting(environment))
    .addCommand(watch(environment))
    .addCommand(set(environment))
    .addCommand(deleting(environment))
    .addCommand(importing(environment))
    .addCommand(drop(environment));
}

const nameText = "name of the collection";
const keyText = "key as JSON or plain text (for a list, the index)";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the collections and queues with their sizes")
    .action(async (options) => {
      const { printCollections } = await import("../collections/list.ts");
      await printCollections(environment, options);
    });
}

function get(environment: Environment) {
  return inspecting(createCommand("get"))
    .description("print a value; exits with 3 if there is none")
    .argument("<name>", nameText)
    .argument("[key]", keyText)
    .action(async (name, key, options) => {
      const { printEntry } = await import("../collections/read.ts");
      await printEntry(environment, { name, key }, options);
    });
}

function keys(environment: Environment) {
  return inspecting(createCommand("keys"))
    .description("print the keys of a collection")
    .argument("<name>", nameText)
    .option("--prefix <text>", "only keys that start with this")
    .option("--limit <number>", "maximum number of entries to print", parseCount)
    .action(async (name, options) => {
      const { printEntries } = await import("../collections/read.ts");
      await printEntries(environment, name, "keys", options);
    });
}

function exporting(environment: Environment) {
  return inspecting(createCommand("export"))
    .description("print a collection's entries, one per line, in the format that import reads")
    .argument("<name>", nameText)
    .option("--prefix <text>", "only keys that start with this")
    .option("--limit <number>", "maximum number of entries to print", parseCount)
    .action(async (name, options) => {
      const { printEntries } = await import("../collections/read.ts");
      await printEntries(environment, name, "entries", options);
    });
}

function watch(environment: Environment) {
  return inspecting(createCommand("watch"))
    .description("print the entries of a collection and every change (Ctrl-C to stop)")
    .usage("[options] <name> [key] [-- command...]")
    .argument("<name>", nameText)
    .argument("[rest...]", `${keyText}; after --, a command to run for each change`)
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

function set(environment: Environment) {
  return acting(createCommand("set"))
    .description("write an entry, without checking it against any schema")
    .argument("<name>", nameText)
    .argument("<key>", `${keyText}; for a cell, or to append to a list, give only the value`)
    .argument("[value]", "value as JSON, or - for stdin")
    .option("--ttl <duration>", "time to live of the entry (default: no expiry)", parseDuration)
    .option("--priority <number>", "priority of the entry (priority queues only)", Number)
    .action(async (name, key, value, options) => {
      const { setEntry } = await import("../collections/edit.ts");
      await setEntry(environment, name, [key, value], options);
    });
}

function deleting(environment: Environment) {
  return acting(createCommand("delete"))
    .description("delete an entry")
    .argument("<name>", nameText)
    .argument("[key]", keyText)
    .action(async (name, key, options) => {
      const { deleteCollectionEntry } = await import("../collections/edit.ts");
      await deleteCollectionEntry(environment, name, key, options);
    });
}

function drop(environment: Environment) {
  return acting(createCommand("drop"))
    .description("delete a collection or a queue and everything in it")
    .argument("<name>", nameText)
    .action(async (name, options) => {
      const { dropWholeCollection } = await import("../collections/edit.ts");
      await dropWholeCollection(environment, name, options);
    });
}

function importing(environment: Environment) {
  return acting(createCommand("import"))
    .description("read entries from stdin, in the format of export, and write them to a collection")
    .argument("<name>", nameText)
    .action(async (name, options) => {
      const { importEntries } = await import("../collections/edit.ts");
      await importEntries(environment, name, options);
    });
}
