import {
  type CommandUnknownOpts as AnyCommand,
  type Command,
  InvalidArgumentError,
  Option,
} from "@commander-js/extra-typings";
import { parseIsoTime, tryParseDuration, tryParseSize } from "@mosaik/primitives/internal";
import { CliError } from "../errors.ts";

/** Output formats. */
export const formats = ["table", "json", "ndjson", "value"] as const;

/** The things whose names completion offers. */
export const namedThings = ["peers", "groups", "streams", "topics", "collections"] as const;

/**
 * The headings in the help of a command. Its own options come first. The heading also decides
 * whether an option is inherited: see `inheritance.ts`.
 */
export const optionGroups = {
  own: "Options:",
  connection: "Connection options:",
  output: "Output options:",
} as const;

/** Adds the options of commands that print data. */
export function printing(command: Command) {
  return command
    .optionsGroup(optionGroups.output)
    .addOption(
      new Option("-o, --output <format>", "output format (default on a terminal: table)").choices(
        formats,
      ),
    )
    .option("--json", "same as --output json")
    .option("--no-color", "turn off colours")
    .option("-q, --quiet", "print only data and errors")
    .optionsGroup(optionGroups.own);
}

/** Adds the options of commands that join a network. */
export function joining(command: Command) {
  return printing(command)
    .optionsGroup(optionGroups.connection)
    .option("-n, --network <name>", "network name or invite")
    .option(
      "-s, --seed <address>",
      "address or invite of a node to connect to; repeatable",
      collect,
    )
    .option("--secret <text>", "network secret (prefer --secret-file)")
    .option("--secret-file <path>", "file that contains the network secret, or - for stdin")
    .option("--secret-env <name>", "environment variable that contains the network secret")
    .option("--ticket-file <path>", "file with this node's tickets, one per line")
    .option("--key-file <path>", "this node's key file, created by keygen (default: a new key)")
    .option(
      "--admit <issuer>",
      'admit only peers that have a "join" ticket from the issuer with this peer id; repeatable',
      collect,
    )
    .option("--open-network", "let other machines join without a secret or ticket")
    .option(
      "--authority <id>",
      "peer id of a key that may ban peers, revoke tickets and operate nodes; repeatable",
      collect,
    )
    .option("--context <name>", "use the settings of this saved context")
    .option("--tag <tag>", "tag that this node announces; repeatable (default: cli)", collect)
    .option("--listen <address>", "address to listen on; repeatable", collect)
    .option(
      "--announce <address>",
      "address to announce instead of the listen address; repeatable",
      collect,
    )
    .option("--mdns", "find nodes on the local network with multicast DNS")
    .option("-t, --timeout <duration>", "time limit (default: 10s)", parseDuration)
    .option("-v, --verbose", "write logs to stderr; -vv for more detail", louder)
    .optionsGroup(optionGroups.own);
}

/** Adds the options of commands that inspect nodes. */
export function inspecting(command: Command) {
  return joining(command)
    .optionsGroup(optionGroups.connection)
    .option("--read-key <text>", "read key for the nodes' diagnostics (prefer --read-key-file)")
    .option("--read-key-file <path>", "file that contains the read key, or - for stdin")
    .option("--read-key-env <name>", "environment variable that contains the read key")
    .option(
      "--authority-key <path>",
      "authority's key file, to operate nodes that have more keys than the secret",
    )
    .optionsGroup(optionGroups.own);
}

/** Adds the options of commands that wait for a verdict on the network, which have a longer time limit. */
export function assessing(command: Command) {
  const result = inspecting(command);
  for (const option of result.options) {
    if (option.long === "--timeout") option.description = "time limit (default: 30s)";
  }
  return result;
}

/** Adds the options of commands that run actions on nodes. */
export function acting(command: Command) {
  return inspecting(command).option("-y, --yes", "do not ask for confirmation");
}

/** Adds the options of commands that ban peers or revoke tickets. */
export function revoking(command: Command) {
  return joining(command)
    .option("--authority-key <path>", "key file of one of the network's authorities")
    .option(
      "--ttl <duration>",
      "how long it stays in effect (default: for as long as it is needed)",
      parseDuration,
    )
    .option("--lift", "undo an earlier ban or revocation")
    .option("-y, --yes", "do not ask for confirmation");
}

/** Adds the options of commands that list things, once or repeatedly. */
export function listing(command: Command) {
  return inspecting(command).option(
    "-w, --watch [every]",
    "repeat at this interval (default: 2s)",
    parseDuration,
  );
}

/** Adds the options of commands that call a function. */
export function calling(command: Command) {
  return inspecting(command)
    .option("--peer <id>", "only on the node with this name, id or id prefix")
    .option("--with-tag <tag>", "only on nodes with this tag; repeatable", collect)
    .option(
      "--function-version <number>",
      "version of the function (default: the newest that is served)",
      parseCount,
    );
}

function louder(_: string, before: unknown): number {
  return typeof before === "number" ? before + 1 : 1;
}

/** Parsed options of {@link printing}. */
export type PrintFlags = ReturnType<ReturnType<typeof printing>["opts"]>;
/** Parsed options of {@link joining}. */
export type JoinFlags = ReturnType<ReturnType<typeof joining>["opts"]>;
/** Parsed options of {@link inspecting}. */
export type InspectFlags = ReturnType<ReturnType<typeof inspecting>["opts"]>;
/** Parsed options of {@link acting}. */
export type ActFlags = ReturnType<ReturnType<typeof acting>["opts"]>;
/** Parsed options of {@link revoking}. */
export type RevokeFlags = ReturnType<ReturnType<typeof revoking>["opts"]>;
/** Parsed options of {@link calling}. */
export type CallFlags = ReturnType<ReturnType<typeof calling>["opts"]>;
/** Parsed options of {@link listing}. */
export type ListFlags = ReturnType<ReturnType<typeof listing>["opts"]>;

/** Adds the options of commands that run as a service: health checks, metrics and the log format. */
function serving(command: Command) {
  return joining(command)
    .option(
      "--health <address>",
      "serve /healthz and /readyz on this address, such as 127.0.0.1:8081",
    )
    .option(
      "--metrics <address>",
      "serve /metrics for Prometheus on this address, such as 127.0.0.1:9464",
    )
    .option(
      "--trust-loopback",
      "let every client with a local address read the diagnostics without a key",
    )
    .addOption(
      new Option("--log-format <format>", "format of the log on stderr (default: text)").choices([
        "text",
        "json",
      ] as const),
    );
}

/** Adds the options of commands that run a node. */
export function runningNode(command: Command) {
  return serving(command)
    .option("--dir <path>", "folder for the node's key and data; created if it does not exist")
    .option("--read-key <text>", "key that allows inspecting this node (prefer --read-key-file)")
    .option("--read-key-file <path>", "file that contains the read key, or - for stdin")
    .option("--read-key-env <name>", "environment variable that contains the read key")
    .option(
      "--origin <origin>",
      "allow web pages from this origin to connect, such as https://app.example; repeatable",
      collect,
    )
    .option("--behind-proxy", "never trust a local address, even on a node without any key");
}

/** Parsed options of {@link runningNode}. */
export type NodeFlags = ReturnType<ReturnType<typeof runningNode>["opts"]>;

/** Adds the options of commands that serve HTTP. */
export function servingHttp(command: Command) {
  return serving(command)
    .option("--http <address>", "address for the HTTP server (default: 127.0.0.1:8080)")
    .option("--token <text>", "bearer token that clients must send (prefer --token-file)")
    .option("--token-file <path>", "file with one token per line, or - for stdin")
    .option("--token-env <name>", "environment variable that contains the token")
    .option("--idempotency-map <name>", "map for idempotency keys (default: gateway.idempotency)")
    .option("--body-limit <size>", "maximum size of a request body (default: 1M)", parseSize)
    .option(
      "--drain-delay <duration>",
      "keep accepting requests for this long after SIGTERM, so that a load balancer can react (default: no delay)",
      parseDuration,
    );
}

/** Parsed options of {@link servingHttp}. */
export type GatewayFlags = ReturnType<ReturnType<typeof servingHttp>["opts"]>;

/** A command with all its subcommands. */
export function withSubcommands(command: AnyCommand): AnyCommand[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

/** The program that a command belongs to. */
export function programOf(command: AnyCommand): AnyCommand {
  return command.parent === null ? command : programOf(command.parent);
}

/** The arguments after `--` on the command line. */
export function behindDashes(command: AnyCommand): readonly string[] {
  const { rawArgs } = programOf(command) as AnyCommand & { readonly rawArgs: readonly string[] }; // untyped
  const at = rawArgs.indexOf("--");
  return at < 0 ? [] : rawArgs.slice(at + 1);
}

/** Default of `--timeout`, ms. */
export const timeoutDefaultMs = 10_000;

/**
 * Parses a duration such as `250ms`, `10s`, `5m`, `1h` or `2d` to milliseconds. A plain number is
 * in seconds.
 */
export function parseDuration(text: string): number {
  const ms = tryParseDuration(text);
  if (ms === undefined)
    throw new InvalidArgumentError("expected a duration such as 250ms, 10s, 5m or 1h.");
  return ms;
}

/** Parses a size such as `64`, `1k`, `8M` or `8Mi` to bytes. */
export function parseSize(text: string): number {
  const bytes = tryParseSize(text);
  if (bytes === undefined) throw new InvalidArgumentError("expected a size such as 64, 8M or 4G.");
  return bytes;
}

/** Parses an integer of at least 1. */
export function parseCount(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text))
    throw new InvalidArgumentError("expected an integer of at least 1.");
  return Number(text);
}

/** Parses an integer of at least 0. */
export function parseCountOrZero(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected an integer of at least 0.");
}

/** Parses a position in an event log. */
export function parsePosition(text: string): "first" | "latest" | number {
  if (text === "first" || text === "latest") return text;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected first, latest or an offset.");
}

/** Parses a time in ISO 8601, or a duration such as `10m`, which means that long ago. */
export function parseSince(text: string): Date {
  // A plain number could be a year, a timestamp or seconds.
  const agoMs = /[a-z]$/.test(text) ? tryParseDuration(text) : undefined;
  const since =
    agoMs === undefined ? parseIsoTime(text) : new Date(Math.max(0, Date.now() - agoMs));
  if (since !== undefined) return since;
  throw new InvalidArgumentError(
    "expected a time such as 2030-01-31T12:00:00Z, or a duration such as 10m.",
  );
}

/** Parses an integer, which may be negative. */
export function parsePriority(text: string): number {
  if (/^-?\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected an integer");
}

/** Parses a number of nodes, or their tags separated by commas. */
export function parseFounders(text: string): number | string[] {
  if (/^[-+\d.]+$/.test(text)) return parseCount(text);
  const tags = text.split(",").map((tag) => tag.trim());
  if (tags.includes(""))
    throw new InvalidArgumentError("expected a number or a comma-separated list of tags.");
  return tags;
}

/** Parses the names of spaces, which may be separated by commas or given in several options. */
export function parseSpaces(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), ...text.split(",").map((name) => name.trim())];
}

/** Collects the values of a repeatable option. */
export function collect(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), text];
}

/**
 * The secrets that can be passed as options. Each has three options: for the text, a file and an
 * environment variable.
 */
const secretNames = ["secret", "read-key", "token"] as const;

/** The name of such a secret. */
export type SecretName = (typeof secretNames)[number];

/** The secret that an option gives, directly or by file or variable. */
export function secretOf(option: Option): SecretName | undefined {
  const name = option.long?.slice(2).replace(/-(file|env)$/, "");
  return secretNames.find((each) => each === name);
}

/** The config fields that contain a secret itself. */
export const secretFields: readonly string[] = secretNames.map((name) =>
  name.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase()),
);

/**
 * The value of a required option, from any source.
 *
 * @throws `USAGE`.
 */
export function requireOption<Value>(value: Value | undefined, option: string): Value {
  if (value !== undefined) return value;
  throw new CliError("USAGE", `missing required option ${option}`);
}
