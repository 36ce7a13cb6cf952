import { isLabel, parseTicketFile } from "@mosaik/discovery/internal";
import { MosaikError } from "@mosaik/primitives";
import {
  checkType,
  checkVariables,
  decodeInput,
  isId,
  readVariable,
  tryParseDuration,
  tryParseSize,
} from "@mosaik/primitives/internal";
import { checkServedSpaces } from "@mosaik/store/internal";
import { type AsyncTicketRule, parseInvite } from "@mosaik/transport";
import { isInvite, looksLikeSecret, parseSecretKey } from "@mosaik/transport/internal";
import { isServiceName, parseAddress } from "@mosaik/transport/internal/libp2p";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { NodeOptions } from "./node.ts";

/** Environment variables by name, such as `process.env`. */
type Variables = Readonly<Record<string, string | undefined>>;

const variableNames = [
  "ADMIT",
  "ANNOUNCE",
  "AUTHORITY",
  "BEHIND_PROXY",
  "DATA",
  "DIR",
  "FOUNDERS",
  "JOIN_ONLY",
  "KEY_FILE",
  "LEAVE_ON_CLOSE",
  "LISTEN",
  "MDNS",
  "NETWORK",
  "OPEN_NETWORK",
  "ORIGIN",
  "QUOTA",
  "READ_KEY",
  "READ_KEY_ENV",
  "READ_KEY_FILE",
  "RELAY",
  "REPLACE_AFTER",
  "REPLICAS",
  "SECRET",
  "SECRET_ENV",
  "SECRET_FILE",
  "SEED",
  "SPACE",
  "TAG",
  "TICKET_FILE",
  "TRUST_LOOPBACK",
];

/**
 * Reads the options of a node from environment variables. The `mosaik` command reads the same
 * variables, so one `.env` file configures both. An empty variable counts as not set, and lists are
 * separated by commas. White space around a value is ignored, except that a network's name or a folder
 * with it is refused, because data may be stored under that exact name. So is a value in quotes. Files must be UTF-8,
 * with or without a byte order mark.
 *
 * | Variable | Option |
 * |---|---|
 * | `MOSAIK_NETWORK` | `network`; an invite also becomes a seed |
 * | `MOSAIK_SEED`, `MOSAIK_LISTEN`, `MOSAIK_ANNOUNCE`, `MOSAIK_TAG`, `MOSAIK_ORIGIN` | `seeds`, `listen`, `announce`, `tags`, `origins` |
 * | `MOSAIK_SECRET`, `MOSAIK_SECRET_FILE`, `MOSAIK_SECRET_ENV` | `secret`, given directly, as a file, or as the name of another variable |
 * | `MOSAIK_DIR`, `MOSAIK_DATA`, `MOSAIK_SPACE`, `MOSAIK_REPLICAS`, `MOSAIK_FOUNDERS`, `MOSAIK_QUOTA` | `dir`, `data` (`disk`, `memory` or `none`), `space`, `replicas`, `founders`, `quotaBytes` (such as `20G`) |
 * | `MOSAIK_KEY_FILE`, `MOSAIK_TICKET_FILE`, `MOSAIK_ADMIT`, `MOSAIK_AUTHORITY` | `secretKey`, `tickets`, `admit` (the issuers of tickets for joining), `authorities` |
 * | `MOSAIK_READ_KEY`, `MOSAIK_READ_KEY_FILE`, `MOSAIK_READ_KEY_ENV`, `MOSAIK_TRUST_LOOPBACK`, `MOSAIK_BEHIND_PROXY` | `diagnostics` |
 * | `MOSAIK_REPLACE_AFTER` | `tuning.data.replaceAfterMs` (such as `90s` or `5m`) |
 * | `MOSAIK_LEAVE_ON_CLOSE` | `leaveOnClose` |
 * | `MOSAIK_JOIN_ONLY` | `joinOnly` |
 * | `MOSAIK_MDNS`, `MOSAIK_RELAY`, `MOSAIK_OPEN_NETWORK` | `mdns`, `relay`, `openNetwork` |
 *
 * The node reads the ticket file again every second, so a renewed ticket needs no restart.
 * During a rotation, `MOSAIK_SECRET` lists several secrets, and `MOSAIK_ADMIT` several issuers.
 *
 * @param defaults - the options that apply if their variables are not set. `MOSAIK_DIR` also
 * overrides a default for `data`.
 * @param env - the variables to read. Default: `process.env`.
 * @throws `INVALID_CONFIG` if no network is given, a value is invalid, a file cannot be read, or a
 * variable is misspelt, such as `MOSAIK_SEEDS`. The message names the variable, and never contains a secret.
 * @example
 * ```ts
 * const node = await createNode({ ...optionsFromEnv({ network: "shop" }), tags: ["api"] });
 * ```
 */
export function optionsFromEnv(
  defaults: Partial<NodeOptions> = {},
  env: Variables = globalThis.process?.env ?? {},
): NodeOptions {
  const expected = "default options such as { network }";
  const isOptions = Object(defaults) === defaults && defaults !== globalThis.process?.env;
  checkType("the first argument of optionsFromEnv()", expected, defaults, isOptions);
  if (env === globalThis.process?.env) checkEnvFiles();
  const read = new EnvReader(env);
  // A variable that holds a secret may have any name.
  const named = [read.text("SECRET_ENV") ?? "", read.text("READ_KEY_ENV") ?? ""];
  const variables = variableNames.map((name) => `MOSAIK_${name}`);
  checkVariables(env, variables, named);
  const diagnostics = withoutUndefined({
    readKey: read.secret("READ_KEY"),
    loopback: loopbackOf(read),
  });
  const { data: defaultData, ...otherDefaults } = defaults;
  const dir = read.text("DIR");
  const data = dataOf(read, dir ?? defaults.dir, dir === undefined ? defaultData : undefined);
  const replaceAfterMs = read.parsed(
    "REPLACE_AFTER",
    "a duration such as 90s or 5m",
    tryParseDuration,
  );
  checkVariable("REPLACE_AFTER", () => checkServedSpaces({ replaceAfterMs }));
  return {
    ...otherDefaults,
    ...networkOf(read, defaults),
    ...withoutUndefined({
      secret: read.secret("SECRET"),
      openNetwork: read.boolean("OPEN_NETWORK"),
      listen: read.list("LISTEN", (address) => libp2pTransport({ listen: [address] })),
      announce: read.list("ANNOUNCE", (address) => libp2pTransport({ announce: [address] })),
      tags: read.list("TAG", expecting("a tag of at most 128 bytes of printable text", isLabel)),
      origins: read.list("ORIGIN", (origin) => libp2pTransport({ origins: [origin] })),
      dir,
      data,
      space: read.list("SPACE", (space) => checkServedSpaces({ space })),
      replicas: read.parsed("REPLICAS", "a number such as 3", parseCount),
      founders: read.parsed(
        "FOUNDERS",
        "a number, or tags with commas between them",
        parseFounders,
      ),
      joinOnly: read.boolean("JOIN_ONLY"),
      quotaBytes: read.parsed("QUOTA", "a size such as 500M or 20G", tryParseSize),
      leaveOnClose: read.boolean("LEAVE_ON_CLOSE"),
      secretKey: secretKeyOf(read),
      tickets: ticketsOf(read),
      admit: read.parsed(
        "ADMIT",
        "the peer id of an issuer, or several with commas between them",
        joinRuleOf,
      ),
      authorities: read.list("AUTHORITY", expecting("a peer id", isId)),
      // The transport itself reads "off", and the number of a port.
      mdns: /^(off|\d{2,})$/.test(read.text("MDNS") ?? "") ? undefined : read.boolean("MDNS"),
      relay: read.boolean("RELAY"),
    }),
    ...(replaceAfterMs !== undefined && {
      tuning: { ...defaults.tuning, data: { ...defaults.tuning?.data, replaceAfterMs } },
    }),
    ...(Object.keys(diagnostics).length > 0 && {
      diagnostics: { ...defaults.diagnostics, ...diagnostics },
    }),
  };
}

/** Node.js silently loads no variable from a file in UTF-16, and garbles the values of one in Windows-1252. */
function checkEnvFiles(): void {
  const { execArgv = [] } = globalThis.process;
  for (const [at, argument] of execArgv.entries()) {
    const match = /^--env-file(?:-if-exists)?(?:=(.*))?$/s.exec(argument);
    if (match === null) continue;
    const path = match[1] ?? execArgv[at + 1] ?? "";
    const fs = globalThis.process.getBuiltinModule("node:fs");
    let bytes: Uint8Array | undefined;
    try {
      // Opening a pipe for the second time would block.
      if (fs.statSync(path).isFile()) bytes = fs.readFileSync(path);
    } catch {
      // The file is optional, or the program has left the folder in which it was started.
    }
    try {
      if (bytes !== undefined) decodeInput(bytes, `the file ${path}`);
    } catch (cause) {
      throw invalid(cause instanceof Error ? cause.message : String(cause), cause);
    }
  }
}

/** Reads variables by their names without the prefix `MOSAIK_`. */
class EnvReader {
  readonly #env: Variables;

  constructor(env: Variables) {
    this.#env = env;
  }

  text(name: string): string | undefined {
    return readVariable(this.#env, `MOSAIK_${name}`);
  }

  /** @param check - throws for an item that is not valid. */
  list(name: string, check: (item: string) => unknown): string[] | undefined {
    const items = splitList(this.text(name) ?? "");
    for (const item of items) checkVariable(name, () => check(item));
    return items.length > 0 ? items : undefined;
  }

  /** @param parse - returns `undefined` for a text that is not valid. */
  parsed<Value>(
    name: string,
    expected: string,
    parse: (text: string) => Value | undefined,
  ): Value | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value === undefined) throw invalid(`MOSAIK_${name} is "${text}": expected ${expected}`);
    return value;
  }

  boolean(name: string): boolean | undefined {
    return this.parsed(name, "true or false", (text) =>
      /^(true|1|false|0)$/.test(text) ? /^(true|1)$/.test(text) : undefined,
    );
  }

  /** The content of the file that a variable names. */
  file(name: string): string | undefined {
    const path = this.text(name);
    if (path === undefined) return undefined;
    let bytes: Uint8Array;
    try {
      // Importing node:fs would prevent web pages from bundling this package.
      bytes = globalThis.process.getBuiltinModule("node:fs").readFileSync(path);
    } catch (cause) {
      if (looksLikeSecret(path))
        throw invalid(`MOSAIK_${name} seems to hold a secret: expected the path of its file`);
      throw invalid(`MOSAIK_${name} names the file ${path}, which cannot be read`, cause);
    }
    return checkVariable(name, () => decodeInput(bytes, `the file ${path}`));
  }

  /** A secret from the first of its three variables that is set. */
  secret(name: string): string | undefined {
    const source = [name, `${name}_FILE`, `${name}_ENV`].find(
      (each) => this.text(each) !== undefined,
    );
    if (source === undefined) return undefined;
    const given = this.text(name) ?? this.file(`${name}_FILE`);
    const secret = (given ?? readVariable(this.#env, this.text(source) ?? "") ?? "").trim();
    // Starting without the secret would open the node to everyone.
    if (secret === "") throw invalid(`MOSAIK_${source} gives an empty secret`);
    return secret;
  }
}

function splitList(text: string): string[] {
  return text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "");
}

/** Adds the name of a variable to the error of a check. */
function checkVariable<Result>(name: string, check: () => Result): Result {
  try {
    return check();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : cause;
    throw invalid(`MOSAIK_${name} is not valid: ${reason}`, cause);
  }
}

function expecting(expected: string, isValid: (item: string) => boolean): (item: string) => void {
  return (item) => {
    if (!isValid(item)) throw new RangeError(`expected ${expected}, got ${JSON.stringify(item)}`);
  };
}

function networkOf(
  read: EnvReader,
  { network: defaultName, transport }: Partial<NodeOptions>,
): Pick<NodeOptions, "network" | "seeds"> {
  const given = read.text("NETWORK");
  const isNamed = given !== undefined && !isInvite(given);
  const invites = given === undefined || isNamed ? [] : [given];
  for (const invite of invites) checkVariable("NETWORK", () => parseInvite(invite));
  const listed = read.list("SEED", (seed) => {
    if (isInvite(seed)) parseInvite(seed);
    // Another transport has addresses of its own.
    else if (transport === undefined && !isServiceName(seed)) parseAddress(seed);
  });
  const seeds = [...invites, ...(listed ?? [])];
  const invite = seeds.find(isInvite);
  const invitedTo = invite === undefined ? undefined : parseInvite(invite).network;
  const network = isNamed ? given : (invitedTo ?? defaultName);
  if (network === undefined) {
    throw invalid(
      'MOSAIK_NETWORK is not set: set it to a name or an invite, or pass a default, as in optionsFromEnv({ network: "shop" })',
    );
  }
  return { network, ...(seeds.length > 0 && { seeds }) };
}

function dataOf(
  read: EnvReader,
  dir: string | undefined,
  defaultData: NodeOptions["data"],
): NodeOptions["data"] {
  const place = read.parsed("DATA", "disk, memory or none", (text) =>
    ["disk", "memory", "none"].find((each) => each === text),
  );
  if (place === undefined) return defaultData;
  if (place !== "disk") return place === "memory" ? place : false;
  if (dir === undefined)
    throw invalid('MOSAIK_DATA is "disk", which needs a folder: set MOSAIK_DIR');
  return undefined;
}

function loopbackOf(read: EnvReader): boolean | undefined {
  const isTrusted = read.boolean("TRUST_LOOPBACK");
  if (!read.boolean("BEHIND_PROXY")) return isTrusted;
  if (!isTrusted) return false;
  throw invalid(
    "MOSAIK_TRUST_LOOPBACK would let every visitor of the proxy read the diagnostics: unset it, or MOSAIK_BEHIND_PROXY",
  );
}

function secretKeyOf(read: EnvReader): Uint8Array | undefined {
  const text = read.file("KEY_FILE");
  if (text === undefined) return undefined;
  const key = parseSecretKey(text);
  if (key !== undefined) return key;
  throw invalid("MOSAIK_KEY_FILE does not name a node key: expected 32 bytes in hex or base64");
}

function ticketsOf(read: EnvReader): NodeOptions["tickets"] {
  const given = read.text("TICKET_FILE");
  if (given === undefined) return undefined;
  const text = read.file("TICKET_FILE") ?? ""; // a wrong path fails here, with the name of its variable
  const { process } = globalThis;
  const path = process.getBuiltinModule("node:path").resolve(given);
  // A pipe can be read only once.
  if (!process.getBuiltinModule("node:fs").statSync(path).isFile())
    return parseTicketFile(text, given);
  const { readFile } = process.getBuiltinModule("node:fs/promises");
  return async () => parseTicketFile(decodeInput(await readFile(path), `the file ${given}`), given);
}

function joinRuleOf(text: string): AsyncTicketRule | undefined {
  const issuers = splitList(text);
  if (issuers.length === 0 || !issuers.every(isId)) return undefined;
  let loading: Promise<AsyncTicketRule> | undefined;
  return async (holder, now) => {
    loading ??= import("#platform").then(({ joinRule }) => joinRule(issuers));
    return (await loading)(holder, now);
  };
}

function parseCount(text: string): number | undefined {
  return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
}

function parseFounders(text: string): number | string[] | undefined {
  if (/^[-+\d.]+$/.test(text)) return parseCount(text);
  const tags = text.split(",").map((tag) => tag.trim());
  return tags.includes("") ? undefined : tags;
}

type Defined<Fields> = { [Name in keyof Fields]?: Exclude<Fields[Name], undefined> };

/** A field that is `undefined` would hide the default that is spread before it. */
function withoutUndefined<Fields extends object>(fields: Fields): Defined<Fields> {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Defined<Fields>; // the same fields, but for those filtered out
}

function invalid(message: string, cause?: unknown): MosaikError {
  return new MosaikError("INVALID_CONFIG", message, { cause });
}
