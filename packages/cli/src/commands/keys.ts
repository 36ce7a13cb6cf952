import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { networkId, streamId } from "@mosaik/primitives";
import { decodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { libp2pKeyHead } from "@mosaik/transport/internal";
import type { PrintFlags } from "../config/options.ts";
import { readPipedSecretKey, readText } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, systemCodeOf, unwritable } from "../errors.ts";
import { Printer } from "../output/printer.ts";

/** Text format of a node's key. `libp2p` is the format of other libp2p programs. */
export type KeyFormat = "hex" | "base64" | "libp2p";

/** Formats a node's key as text. */
function formatSecretKey(key: Uint8Array, format: KeyFormat): string {
  if (format !== "libp2p") return Buffer.from(key).toString(format);
  const peer = decodeHex(ed25519.identity(key).peer);
  return Buffer.concat([libp2pKeyHead, key, peer]).toString("base64");
}

/** Options of `keygen`. */
export type KeygenOptions = PrintFlags & {
  readonly out?: string | undefined;
  readonly group?: true | undefined;
  /** The file with the present key of a group, to generate the next one. */
  readonly renew?: string | undefined;
  readonly networkSecret?: true | undefined;
  readonly format: KeyFormat;
};

interface FreshKey {
  readonly kind: "node" | "group" | "secret";
  readonly text: string;
  readonly peer?: string;
}

/** Generates a key and prints it, or writes it to a file and prints the peer id. */
export async function keygen(environment: Environment, options: KeygenOptions): Promise<void> {
  const { out } = options;
  const { kind, text, peer } = await freshKey(environment, options);
  const printer = new Printer(environment, options, "value");
  if (out !== undefined) writeNew(resolve(environment.cwd, out), text);
  const facts = {
    kind,
    ...(out === undefined ? { key: text } : { file: out }),
    ...(peer === undefined ? {} : { peer }),
  };
  const shown = out === undefined ? text : (peer ?? out);
  printer.one(
    facts,
    () => Object.entries(facts).map(([name, value]) => [{ text: `${name.padEnd(4)}  ${value}` }]),
    shown,
  );
}

async function freshKey(
  environment: Environment,
  { group, renew, networkSecret, format }: KeygenOptions,
): Promise<FreshKey> {
  if (renew !== undefined) {
    const { formatGroupKey, parseGroupKey, renewGroupKey } = await import("@mosaik/groups");
    const present = parseGroupKey(readText(environment, renew));
    return { kind: "group", text: formatGroupKey(renewGroupKey(present)) };
  }
  if (group) {
    const { createGroupKey, formatGroupKey } = await import("@mosaik/groups");
    return { kind: "group", text: formatGroupKey(createGroupKey()) };
  }
  const bytes = randomBytes(32);
  if (networkSecret) return { kind: "secret", text: bytes.toString("hex") };
  return { kind: "node", text: formatSecretKey(bytes, format), peer: ed25519.identity(bytes).peer };
}

function writeNew(file: string, text: string): void {
  try {
    writeFileSync(file, `${text}\n`, { mode: 0o600, flag: "wx" });
  } catch (cause) {
    const exists = systemCodeOf(cause) === "EEXIST";
    const reason = exists ? "the file already exists, and keys are not overwritten" : String(cause);
    throw unwritable(file, reason, cause);
  }
}

/** Prints the id of a network, stream or peer. */
export async function printId(
  environment: Environment,
  kind: string,
  name: string,
  options: PrintFlags,
): Promise<void> {
  const id = await idOf(environment, kind, name);
  new Printer(environment, options, "value").whole({ kind, id }, id);
}

async function idOf(environment: Environment, kind: string, name: string): Promise<string> {
  if (kind === "network") return networkId(name);
  if (kind === "stream") return streamId(name);
  if (kind !== "peer")
    throw new CliError("USAGE", `unknown kind '${kind}': expected network, stream or peer`);
  return ed25519.identity(await readPipedSecretKey(environment, name)).peer;
}
