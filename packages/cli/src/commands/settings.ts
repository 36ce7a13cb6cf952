import { spawn } from "node:child_process";
import { resolve } from "node:path";
import type { CommandUnknownOpts as Command, OptionValues } from "@commander-js/extra-typings";
import {
  type JoinFlags,
  type PrintFlags,
  programOf,
  secretFields,
  withSubcommands,
} from "../config/options.ts";
import {
  type ConfigFields,
  contextFile,
  contextNames,
  openSources,
  readContext,
  removeContext,
  selectedContext,
  writeContext,
} from "../config/sources.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { withNode } from "../network/join.ts";
import { confirm } from "../output/confirm.ts";
import { Printer } from "../output/printer.ts";

/** The part of a commander command that is used here. */
interface ParsedCommand {
  opts(): OptionValues;
  getOptionValueSource(key: string): string | undefined;
}

/** Options that are not saved in contexts: they only affect one call. */
const unsaved = ["output", "json", "quiet", "color", "yes", "context"];

/** Saves the options of the command line as a context. */
export function addContext(
  environment: Environment,
  name: string,
  options: PrintFlags,
  command: ParsedCommand,
): void {
  const given = Object.entries(command.opts()).filter(
    ([key]) => command.getOptionValueSource(key) === "cli" && !unsaved.includes(key),
  );
  const saved = (key: string, value: unknown): unknown => {
    if (key === "timeout") return `${value}ms`;
    const isPath = (key.endsWith("File") || key === "authorityKey") && value !== "-";
    return isPath ? resolve(environment.cwd, `${value}`) : value; // contexts are used in any folder
  };
  const fields = Object.fromEntries(given.map(([key, value]) => [key, saved(key, value)]));
  writeContext(environment, name, fields);
  const file = contextFile(environment, name);
  new Printer(environment, options).one({ context: name, file, fields: shown(fields) }, () => [
    [{ text: `saved to ${file}` }],
  ]);
}

/** Lists the contexts. */
export function listContexts(environment: Environment, options: PrintFlags): void {
  const selected = selectedContext(environment);
  const rows = contextNames(environment).map((name) => {
    const { network, seed } = readContext(environment, name);
    return { name, network, seed, selected: name === selected };
  });
  new Printer(environment, options).list("contexts", rows, [
    { title: "NAME", of: (row) => row.name, style: () => "cyan" },
    { title: "NETWORK", importance: 3, of: (row) => String(row.network ?? "") },
    {
      title: "SEED",
      importance: 2,
      of: (row) => [row.seed ?? []].flat().join(" "),
      holds: "prose",
    },
    { title: "SELECTED", of: (row) => (row.selected ? "yes" : "") },
  ]);
}

/** Prints a context, without its secrets. */
export function showContext(
  environment: Environment,
  name: string | undefined,
  options: PrintFlags,
): void {
  const context = namedOrSelected(environment, name);
  const fields = shown(readContext(environment, context));
  new Printer(environment, options).one({ context, fields }, () =>
    Object.entries(fields).map(([key, value]) => [{ text: `${key}  ${value}` }]),
  );
}

/** The given context, or the selected one. */
function namedOrSelected(environment: Environment, name: string | undefined): string {
  const context = name ?? selectedContext(environment);
  if (context !== undefined) return context;
  throw new CliError("USAGE", "no context was given, and none is selected", {
    hint: "mosaik context select NAME",
  });
}

/** Opens a context in the user's editor. */
export async function editContext(environment: Environment, name: string): Promise<void> {
  readContext(environment, name);
  const { VISUAL, EDITOR } = environment.env;
  const editor = VISUAL || EDITOR;
  if (!editor)
    throw new CliError("USAGE", "cannot open an editor: neither VISUAL nor EDITOR is set");
  const [program = "", ...args] = editor.split(" ");
  const child = spawn(program, [...args, contextFile(environment, name)], { stdio: "inherit" });
  await new Promise<void>((resolve, reject) => {
    child.once("error", reject).once("close", () => resolve());
  });
  readContext(environment, name);
}

/** Deletes a context, after confirmation. */
export async function forgetContext(
  environment: Environment,
  name: string,
  options: { readonly yes?: true | undefined },
): Promise<void> {
  readContext(environment, name);
  await confirm(environment, options, `delete the context '${name}'?`);
  removeContext(environment, name);
}

function shown(fields: ConfigFields): ConfigFields {
  const entries = Object.entries(fields).map(([key, value]) => [
    key,
    secretFields.includes(key) ? "[secret]" : value,
  ]);
  return Object.fromEntries(entries);
}

/**
 * Checks the fields of a context, and with `--connect` also that its network can be joined.
 *
 * @throws `INVALID_CONFIG`.
 */
export async function validateContext(
  environment: Environment,
  name: string | undefined,
  options: PrintFlags & { readonly connect?: true | undefined },
  parsed: Command,
): Promise<void> {
  const context = namedOrSelected(environment, name);
  const fields = readContext(environment, context);
  const known = withSubcommands(programOf(parsed)).flatMap((command) => command.options);
  const sources = openSources(environment, context);
  const settings: Record<string, unknown> = {};
  for (const field of Object.keys(fields)) {
    const option = known.find((each) => each.attributeName() === field);
    if (option === undefined) {
      throw new CliError(
        "INVALID_CONFIG",
        `unknown field '${field}': no command has such an option`,
      );
    }
    settings[field] = sources.find(option, ["context"])?.value;
  }
  let peers: number | undefined;
  if (options.connect) {
    const joining = { ...options, ...settings } as JoinFlags; // each value was parsed by its option
    await withNode(environment, joining, async ({ node }) => {
      peers = node.discovery.catalog.value.peers.size;
    });
  }
  const found = peers === undefined ? "" : `; its network has ${peers} peers`;
  new Printer(environment, options).one({ context, ok: true, peers }, () => [
    [{ text: `the context '${context}' is valid${found}` }],
  ]);
}

/** Prints all settings that have a value, and with `--sources` where each comes from. */
export function showConfig(
  environment: Environment,
  options: PrintFlags & { readonly sources?: true | undefined },
  command: ParsedCommand,
): void {
  const rows = Object.entries(command.opts())
    .filter(([name]) => name !== "sources")
    .map(([name, value]) => ({
      name,
      value: secretFields.includes(name) ? "[secret]" : value,
      source: sourceOf(command.getOptionValueSource(name)),
    }));
  new Printer(environment, options).list("settings", rows, [
    { title: "SETTING", of: (row) => row.name },
    { title: "VALUE", of: (row) => String(row.value) },
    ...(options.sources ? [{ title: "SOURCE", of: (row: { source: string }) => row.source }] : []),
  ]);
}

function sourceOf(source: string | undefined): string {
  return source === "cli" ? "command line" : (source ?? "default");
}
