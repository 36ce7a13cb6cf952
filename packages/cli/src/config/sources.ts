import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import {
  type CommandUnknownOpts as Command,
  InvalidArgumentError,
  type Option,
} from "@commander-js/extra-typings";
import {
  checkJsonNumbers,
  checkOptions,
  checkStorageName,
  checkVariables,
  decodeInput,
  readVariable,
} from "@mosaik/primitives/internal";
import type { Environment } from "../environment.ts";
import { CliError, messageOf, systemCodeOf } from "../errors.ts";
import { allSources, type SourceKind, sourcesFor } from "./inheritance.ts";
import { collect, programOf, secretOf, withSubcommands } from "./options.ts";

/** Values of options that are not on the command line. */
export interface Sources {
  /** The context in use. */
  readonly context: string | undefined;
  /** The value from the first of these sources that has one. Default: all sources. */
  find(option: Option, from?: readonly SourceKind[]): SettingValue | undefined;
  /**
   * Refuses fields of the config file and the context that are not among these names.
   *
   * @throws `INVALID_CONFIG`.
   */
  checkNames(names: readonly string[]): void;
}

/** The value of an option and its source. */
interface SettingValue {
  readonly value: unknown;
  /** Name of the source: `MOSAIK_NETWORK`, `context staging`. */
  readonly source: string;
  /** Precedence; the lowest rank wins. */
  readonly rank: number;
}

/** The fields of a config file or a context: names of options in camel case. */
export type ConfigFields = Readonly<Record<string, unknown>>;

/**
 * Opens the sources of options: the environment, `./mosaik.config.json` and the context, in this
 * order.
 *
 * @throws `INVALID_CONFIG`.
 */
export function openSources(environment: Environment, context: string | undefined): Sources {
  const config = readConfigFile(environment);
  const name =
    context ?? readVariable(environment.env, "MOSAIK_CONTEXT") ?? textIn(config, "context");
  const used = name ?? selectedContext(environment);
  const fields = used === undefined ? {} : readContext(environment, used);
  return {
    context: used,
    find(option, from = allSources) {
      const key = option.attributeName();
      const variable = variableOf(option);
      const text = from.includes("environment")
        ? readVariable(environment.env, variable)
        : undefined;
      const candidates: Record<SourceKind, readonly [source: string, raw: unknown]> = {
        environment: [variable, isForOthers(variable, text) ? undefined : text],
        "config-file": [configFileName, config[key]],
        context: [`context ${used}`, fields[key]],
      };
      for (const [rank, kind] of from.entries()) {
        const [source, raw] = candidates[kind];
        if (raw !== undefined) return { value: parsed(option, raw, source), source, rank };
      }
      return undefined;
    },
    checkNames(names) {
      // Editors look for `$schema` in any JSON file.
      const known = Object.fromEntries([...names, "$schema"].map((each) => [each, true]));
      try {
        checkOptions(configFileName, config, known);
        checkOptions(`the context ${used}`, fields, known);
      } catch (cause) {
        throw new CliError("INVALID_CONFIG", messageOf(cause), { cause });
      }
    },
  };
}

/** True if the variable of an option has a value that is not meant for the option. */
function isForOthers(variable: string, value = ""): boolean {
  // The transport itself reads "off", and the number of a port.
  return variable === "MOSAIK_MDNS" && /^(off|\d{2,})$/.test(value);
}

/** The environment variable of an option: `MOSAIK_SECRET_FILE` of `--secret-file`. */
export function variableOf(option: Option): string {
  const words = option.attributeName().replaceAll(/[A-Z]/g, (letter) => `_${letter}`);
  return `MOSAIK_${words.toUpperCase()}`;
}

function textIn(fields: ConfigFields, key: string): string | undefined {
  const value = fields[key];
  return typeof value === "string" && value !== "" ? value : undefined;
}

function parsed(option: Option, raw: unknown, source: string): unknown {
  try {
    // Some options count how often they are given, such as --verbose.
    if (option.isBoolean() && option.parseArg && /^\d+$/.test(`${raw}`)) return Number(raw);
    if (!option.required) {
      const truth = /^(true|1)$/.test(`${raw}`) ? true : /^(false|0)$/.test(`${raw}`) ? false : raw;
      if (typeof truth === "boolean") return truth;
      if (!option.optional) throw new InvalidArgumentError("expected true or false.");
    }
    if (option.parseArg !== collect) return parsedOne(option, raw, undefined);
    const all: unknown[] = Array.isArray(raw)
      ? raw
      : `${raw}`
          .split(",")
          .map((item) => item.trim())
          .filter((item) => item !== "");
    // "$OLD,$NEW" with neither variable set must not turn the check of tickets off.
    if (all.length === 0 && option.long === "--admit")
      throw new InvalidArgumentError("expected the peer id of an issuer.");
    return all.reduce((before, each) => parsedOne(option, each, before), undefined);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    const message = `invalid value '${raw}' for ${option.long} in ${source}: ${error.message}`;
    throw new CliError("INVALID_CONFIG", message);
  }
}

function parsedOne(option: Option, raw: unknown, before: unknown): unknown {
  if (typeof raw !== "string" && typeof raw !== "number") {
    throw new InvalidArgumentError("expected a string or a number.");
  }
  return option.parseArg === undefined ? `${raw}` : option.parseArg(`${raw}`, before);
}

/** The name of the file in the working directory. */
const configFileName = "mosaik.config.json";

/**
 * The fields of the config file in the working directory; none if there is no such file.
 *
 * @throws `INVALID_CONFIG`.
 */
function readConfigFile(environment: Environment): ConfigFields {
  return readFields(join(environment.cwd, configFileName)) ?? {};
}

/**
 * Reads a JSON object from a file. `undefined` if the file does not exist.
 *
 * @throws `INVALID_CONFIG`.
 */
function readFields(file: string): ConfigFields | undefined {
  try {
    const text = decodeInput(readFileSync(file), "it");
    const value: unknown = JSON.parse(text);
    checkJsonNumbers(text);
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return { ...value };
    throw new SyntaxError("expected a JSON object");
  } catch (cause) {
    if (systemCodeOf(cause) === "ENOENT") return undefined;
    throw new CliError("INVALID_CONFIG", `invalid config file ${file}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/**
 * The folder in which the command line keeps the settings of this user.
 *
 * @throws `INVALID_CONFIG` if the user has no home folder, as is common for a service.
 */
export function configFolder(environment: Environment): string {
  const { XDG_CONFIG_HOME, HOME } = environment.env;
  try {
    return join(XDG_CONFIG_HOME || join(HOME ?? homedir(), ".config"), "mosaik");
  } catch (cause) {
    throw new CliError("INVALID_CONFIG", "this user has no home folder to keep settings in", {
      cause,
      hint: "set HOME or XDG_CONFIG_HOME",
    });
  }
}

/** The folder of contexts, one file each, readable only by the user. */
function contextsFolder(environment: Environment): string {
  return join(configFolder(environment), "contexts");
}

/** The file of a context. */
export function contextFile(environment: Environment, name: string): string {
  if (!/^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$/.test(name)) {
    throw new CliError("USAGE", `invalid context name '${name}': use letters, digits, ._-`);
  }
  return join(contextsFolder(environment), `${name}.json`);
}

/** The names of all contexts. */
export function contextNames(environment: Environment): string[] {
  try {
    const files = readdirSync(contextsFolder(environment));
    return files.flatMap((file) => (file.endsWith(".json") ? [file.slice(0, -5)] : [])).sort();
  } catch {
    return []; // the folder does not exist yet
  }
}

/**
 * The fields of a context.
 *
 * @throws `NOT_FOUND` or `INVALID_CONFIG`.
 */
export function readContext(environment: Environment, name: string): ConfigFields {
  const fields = readFields(contextFile(environment, name));
  if (fields !== undefined) return fields;
  throw new CliError("NOT_FOUND", `unknown context '${name}'`, {
    hint: "mosaik context ls",
  });
}

/** Writes a context, readable only by the user. */
export function writeContext(environment: Environment, name: string, fields: ConfigFields): void {
  const file = contextFile(environment, name);
  mkdirSync(contextsFolder(environment), { recursive: true, mode: 0o700 });
  writeFileSync(file, `${JSON.stringify(fields, undefined, 2)}\n`, { mode: 0o600 });
  chmodSync(file, 0o600); // an existing file would keep its mode
}

/** Removes a context. */
export function removeContext(environment: Environment, name: string): void {
  rmSync(contextFile(environment, name));
  if (selectedContext(environment) === name) rmSync(selectionFile(environment));
}

/** The selected context, if any. */
export function selectedContext(environment: Environment): string | undefined {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(selectionFile(environment));
  } catch {
    return undefined; // no context is selected
  }
  return decodeInput(bytes, `the file ${selectionFile(environment)}`).trim() || undefined;
}

/** Selects the default context. */
export function selectContext(environment: Environment, name: string): void {
  readContext(environment, name);
  writeFileSync(selectionFile(environment), `${name}\n`, { mode: 0o600 });
}

function selectionFile(environment: Environment): string {
  return join(contextsFolder(environment), "selected");
}

/**
 * Fills options that are missing on the command line from the environment, config file or context,
 * as far as {@link sourcesFor} allows.
 */
export async function fillFromSources(
  environment: Environment,
  command: Command,
  warn: (text: string) => void,
): Promise<void> {
  const isGiven = (option: Option): boolean =>
    command.getOptionValueSource(option.attributeName()) === "cli";
  const given = command.options.filter(isGiven);
  for (const name of ["network", "dir"] as const) {
    const value: unknown = command.getOptionValue(name);
    if (typeof value === "string") checkStorageName(`--${name}`, name, value);
  }
  const givenSecrets = new Set(given.map(secretOf));
  const { context }: { context?: unknown } = command.opts();
  const sources = openSources(environment, typeof context === "string" ? context : undefined);
  // All commands share one file, so it may contain the options of other commands. A misspelt
  // `admit` must still be refused.
  const known = withSubcommands(programOf(command)).flatMap(({ options }) => options);
  // The context commands must work even with a broken context, so that it can be shown or removed.
  if (command.parent?.name() !== "context") {
    sources.checkNames(known.map((option) => option.attributeName()));
  }
  // A variable that holds a secret may have any name.
  const named = command.options
    .filter((option) => option.long?.endsWith("-env"))
    .map((option) => command.getOptionValue(option.attributeName()) ?? sources.find(option)?.value);
  // MOSAIK_NETWORK_SECRET is meant as the secret, and not as the switch of `keygen`.
  const others = known.filter(({ long }) => long !== "--network-secret");
  const correct = [...others.map(variableOf), ...named.map(String)];
  const inherited = command.options.filter((option) => sourcesFor(command, option).length > 0);
  checkVariables(environment.env, inherited.map(variableOf), correct);
  const best = new Map<string, readonly [Option, SettingValue]>();
  for (const option of inherited) {
    const secret = secretOf(option);
    const isOpen = secret === undefined ? !isGiven(option) : !givenSecrets.has(secret);
    const found = isOpen ? sources.find(option, sourcesFor(command, option)) : undefined;
    if (found === undefined) continue;
    // A secret can be given in several ways. Only the source with the highest precedence is used.
    const key = secret ?? option.attributeName();
    if (found.rank < (best.get(key)?.[1].rank ?? Number.POSITIVE_INFINITY)) {
      best.set(key, [option, found]);
    }
  }
  for (const [option, { value, source }] of best.values()) {
    command.setOptionValueWithSource(option.attributeName(), value, source);
  }
  const warnOf = (what: string, better: string): void =>
    warn(`warning: ${what} is visible in process lists; use ${better}`);
  for (const option of given) {
    if (secretOf(option) === undefined || option.long !== `--${secretOf(option)}`) continue;
    if (option.attributeName() in command.opts()) warnOf(option.long, `${option.long}-file`);
  }
  if (await hasSecretInvite(command, given)) warnOf("the secret in this invite", "MOSAIK_NETWORK");
}

/** True if an invite on the command line contains a secret. */
async function hasSecretInvite(command: Command, given: readonly Option[]): Promise<boolean> {
  const { network, seed }: Record<string, unknown> = Object.fromEntries(
    given.map((option) => [option.attributeName(), command.getOptionValue(option.attributeName())]),
  );
  const texts = [network, seed, command.args].flat().map(String);
  const invites = texts.filter((text) => text.startsWith("mosaik:"));
  if (invites.length === 0) return false;
  const { parseInvite } = await import("@mosaik/transport");
  return invites.some((text) => {
    try {
      const { secret, readKey } = parseInvite(text);
      return secret !== undefined || readKey !== undefined;
    } catch {
      return false; // the command that uses it reports the error
    }
  });
}
